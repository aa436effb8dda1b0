import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Running, root } from './running.ts';
import type { ShellContext } from './shell.ts';

/** Runs the commands of a page under docs/, and compares their output with the documented output. */

export interface Step {
  readonly command: string;
  /** Expected output lines. `…` matches any text or, on a line by itself, any number of lines. */
  readonly expected: readonly string[];
}

export function stepsOf(guide: string): Step[] {
  const text = readFileSync(join(root, 'docs', guide), 'utf8');
  return [...text.matchAll(/^```console\n([\s\S]*?)^```$/gm)].flatMap(([, block = '']) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((step) => {
        const [command = '', ...expected] = step.trimEnd().split('\n');
        return { command, expected };
      }),
  );
}

function patternOf(expected: readonly string[]): RegExp {
  const escaped = expected.map((line) =>
    line === '…' ? '(?:.*\n)*' : `${line.split('…').map(RegExp.escape).join('.*')}\n`,
  );
  return new RegExp(`^${escaped.join('')}$`);
}

export async function runStep({ command, expected }: Step, { cwd, env }: ShellContext): Promise<void> {
  if (command.endsWith(' &')) {
    // Like a shell, this does not wait for the process to start. The guide has to.
    new Running(['-c', `exec ${command.slice(0, -2)}`], { file: 'sh', cwd, env });
    return;
  }
  const running = new Running(['-c', command], { file: 'sh', cwd, env });
  const { code } = await running.exit;
  expect([command, code, running.err]).toEqual([command, 0, expect.anything()]);
  if (expected.length > 0) {
    expect([command, `${running.out.join('\n')}\n`]).toEqual([
      command,
      expect.stringMatching(patternOf(expected)),
    ]);
  }
}
