import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readManifest } from './manifests.ts';

const PACKAGE_DIRECTORY = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;

function notice(directory: string): string {
  const { name, version, license } = readManifest(directory);
  const texts = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|(third_party_)?notice)/i.test(file))
    .map((file) => readFileSync(join(directory, file), 'utf8').trim());
  return [`===== ${name} ${version} (${license})`, ...texts].join('\n\n');
}

/** Returns the license texts of the third-party packages that contain these files. */
export function thirdPartyLicenses(files: readonly string[]): string {
  const directories = new Set(files.flatMap((file) => PACKAGE_DIRECTORY.exec(file)?.[0] ?? []));
  return `${[...directories].map(notice).sort().join('\n\n')}\n`;
}
