import { quote } from '@flotilla/base';
import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import { scripts } from './scripts.ts';

export const completionCommand = defineCommand({
  usage: 'completion <shell>',
  summary: 'print the completion script for bash, zsh or fish',
  examples: [
    'completion bash > ~/.local/share/bash-completion/completions/flotilla',
    'completion fish > ~/.config/fish/completions/flotilla.fish',
  ],
  choices: [...scripts.keys()],
  flags: { line: ['--line <text>', 'list what can follow this text', { hidden: true }] },
  inapplicable: () => [offline('completion')],
  async run({ output, commands }, [shell], { line }) {
    const script = scripts.get(shell);
    if (script === undefined)
      throw new CommandFailure(`unknown shell ${quote(shell)}: use bash, zsh or fish`);
    if (line === undefined) return output.write(script);
    const { answerScript } = await import('./answer.ts');
    for (const text of await answerScript(commands, line)) await output.line(text);
  },
});
