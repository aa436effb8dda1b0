import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, test } from 'vitest';
import { removeDirectories } from '../../support/process/resources.ts';
import { makeShellContext } from '../../support/process/shell.ts';
import { hasTerminal, Terminal } from '../../support/process/terminal.ts';

afterAll(removeDirectories);

// Each setup loads the script as the manual says. A function then shows what the completed line would run.
const report = `flotilla() { if [ "$1" = completion ]; then command flotilla "$@"; else printf '<%s>' "$@" end; fi; }`;
const shells = {
  bash: ['bash --norc', `eval "$(flotilla completion bash)"; ${report}`],
  zsh: ['zsh -f', `autoload -U compinit; compinit -u -D; eval "$(flotilla completion zsh)"; ${report}`],
  fish: [
    // In private mode, fish does not index the manual pages.
    'fish --no-config --private',
    `flotilla completion fish | source; function flotilla; if test $argv[1] = completion; command flotilla $argv; else; printf '<%s>' $argv end; end; end`,
  ],
} as const;

for (const [name, [command, setup]] of Object.entries(shells)) {
  const isInstalled = hasTerminal && spawnSync(name, ['--version']).status === 0;
  test.skipIf(!isInstalled)(`${name} completes commands, actions, options, values and files`, async () => {
    const context = makeShellContext([]);
    writeFileSync(join(context.cwd, 'my value.txt'), '');
    const terminal = new Terminal(command, context);
    await terminal.answers(`${setup}; printf '<%s>' loaded\r`, '<loaded>');
    await terminal.answers(
      'flotilla --endpoints h:1 backu\tpr\t--read=fo\t\r',
      '<--endpoints><h:1><backup><prune><--read=follower><end>',
    );
    await terminal.answers("flotilla put 'a b' --fi\tmy\t\r", '<put><a b><--file><my value.txt><end>');
  });
}
