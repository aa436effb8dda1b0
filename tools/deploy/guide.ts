import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Extracts the recipes and example overlays from the Kubernetes guide, so that tests run what it says. */

const root = join(import.meta.dirname, '..', '..');
const guide = globSync('docs/operations/kubernetes*.md', { cwd: root })
  .map((page) => readFileSync(join(root, page), 'utf8'))
  .join('\n');

/** Returns the commands of the first `console` block under a heading. */
export function recipe(heading: string): string[] {
  const section = guide.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
  const block = /^```console\n(.*?)\n```$/ms.exec(section ?? '')?.[1];
  if (block === undefined) throw new Error(`the Kubernetes guide has no commands under "${heading}"`);
  const lines = block.split('\n').map((line) => line.replace(/ +#.*$/, ''));
  const unchained = lines.slice(0, -1).find((line) => !line.endsWith(' &&'));
  if (unchained !== undefined)
    throw new Error(`"${heading}" would continue after a failure of: ${unchained}`);
  return lines.map((line) => line.replace(/ &&$/, ''));
}

/** Fills a directory with a copy of `deploy/` and, in `shop/`, the overlays that the guide of 0.5.0 told users to write. */
export function writeWorkspace(directory: string): void {
  cpSync(join(root, 'deploy'), join(directory, 'deploy'), { recursive: true });
  cpSync(join(import.meta.dirname, 'overlays-of-0.5.0'), join(directory, 'shop'), { recursive: true });
}

/** The guide's examples of entries in `patches`. */
export function examplePatches(): string[] {
  return [...guide.matchAll(/^```yaml\n(- .*?)^```$/gms)].map(([, text = '']) => text);
}

/** Fills a directory with a copy of `deploy/` and the guide's overlays, each named by its first line. */
export function writeExampleOverlays(directory: string): void {
  cpSync(join(root, 'deploy'), join(directory, 'deploy'), { recursive: true });
  for (const [, folder = '', text = ''] of guide.matchAll(
    /^```yaml\n# (\S+)\/kustomization.yaml\n(.*?)^```$/gms,
  )) {
    mkdirSync(join(directory, folder), { recursive: true });
    writeFileSync(join(directory, folder, 'kustomization.yaml'), text);
  }
}
