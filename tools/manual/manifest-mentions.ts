// Finds the arguments that Kubernetes manifests, their patches and Compose files pass to the `flotilla` image.
import { isSeq, parseAllDocuments, visit, type YAMLMap } from 'yaml';
import { type Mention, VALUE, within } from './mentions.ts';

function argumentsOf(map: YAMLMap): unknown {
  const text = (key: string): string => String(map.get(key) ?? '');
  if (map.has('image') && !text('image').includes('flotilla')) return undefined;
  if (text('path').endsWith('/args')) return map.get('value');
  // In Kubernetes, `command` replaces the program. In Compose, which has `environment`, it holds the arguments.
  if (map.has('command')) return map.has('environment') ? map.get('command') : undefined;
  return map.get('args');
}

export function mentionsInManifest(text: string): Mention[] {
  const mentions: Mention[] = [];
  const add = (map: YAMLMap, words: readonly unknown[]): void => {
    mentions.push(
      ...within(text, map.range?.[0] ?? 0, [{ line: 1, kind: 'command', words: words.map(String) }]),
    );
  };
  for (const document of parseAllDocuments(text)) {
    visit(document, {
      Map(_, map) {
        const words = argumentsOf(map);
        if (isSeq(words)) add(map, words.toJSON());
        // A patch that appends a flag does not name the command.
        if (String(map.get('path')).endsWith('/args/-')) add(map, [VALUE, map.get('value')]);
        const patch = map.get('patch');
        if (typeof patch === 'string')
          mentions.push(...within(text, map.range?.[0] ?? 0, mentionsInManifest(patch)));
      },
    });
  }
  return mentions;
}
