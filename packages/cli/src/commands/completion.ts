import { Option } from 'commander';
import type { CommandSpec } from '../command-spec.ts';
import { scripts } from '../completion/scripts.ts';
import { CommandFailure } from '../failure.ts';

export const completionCommand: CommandSpec = {
  usage: 'completion <shell>',
  summary: 'print the completion script for bash, zsh or fish',
  examples: [
    'completion bash > ~/.local/share/bash-completion/completions/flotilla',
    'completion fish > ~/.config/fish/completions/flotilla.fish',
  ],
  choices: [...scripts.keys()],
  options: (command) => {
    command.addOption(new Option('--line <text>', 'list what can follow this text').hideHelp());
  },
  async run({ output, commands }, [shell = ''], { line }) {
    const script = scripts.get(shell);
    if (script === undefined) throw new CommandFailure(`unknown shell "${shell}": use bash, zsh or fish`);
    if (typeof line !== 'string') return output.write(script);
    const { answerScript } = await import('../completion/answer.ts');
    for (const text of await answerScript(commands, line)) await output.line(text);
  },
};
