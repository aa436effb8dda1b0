import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Reads the image's commands from `deploy/Dockerfile`, so that tests run the same ones. */

const text = readFileSync(join(import.meta.dirname, '..', '..', 'deploy', 'Dockerfile'), 'utf8');

function argumentsOf(instruction: string): readonly string[] {
  const words = new RegExp(`^${instruction} (\\[.*\\])$`, 'm').exec(text)?.[1];
  if (words === undefined) throw new Error(`deploy/Dockerfile has no ${instruction} as a list of words`);
  return JSON.parse(words) as readonly string[];
}

export const entrypoint: readonly string[] = argumentsOf('ENTRYPOINT');
export const healthcheck: readonly string[] = argumentsOf('HEALTHCHECK .*CMD');
