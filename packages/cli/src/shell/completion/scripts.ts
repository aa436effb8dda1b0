/**
 * The scripts contain no commands or options, so they remain correct after an upgrade. They pass the line up to the
 * cursor to `completion --line`, which prints either `:files` or one `WORD<tab>DESCRIPTION` per line.
 */

const bash = `# Completion of flotilla for bash. Load it with: eval "$(flotilla completion bash)"
_flotilla() {
  local word rest
  COMPREPLY=()
  while IFS=$'\\t' read -r word rest; do
    if [[ $word == :files ]]; then
      compopt -o default 2>/dev/null
    elif [[ $COMP_WORDBREAKS == *=* ]]; then
      # Readline replaces only what follows the = of --option=value.
      COMPREPLY+=("\${word#--*=}")
    else
      COMPREPLY+=("$word")
    fi
  done < <("\${1/#\\~/$HOME}" completion bash "--line=\${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
}
complete -F _flotilla flotilla
`;

const zsh = `#compdef flotilla
# Completion of flotilla for zsh. Load it after compinit with: eval "$(flotilla completion zsh)"
_flotilla() {
  local line="\${words[1,CURRENT-1]} $PREFIX"
  local -a found
  found=(\${(f)"$(\${~words[1]} completion zsh "--line=$line" 2>/dev/null)"})
  if [[ $found[1] == :files ]]; then
    compset -P '--*='
    _files
  else
    found=("\${(@)found//$'\\t'/:}")
    _describe flotilla found
  fi
}
if [[ $funcstack[1] == _flotilla ]]; then _flotilla "$@"; else compdef _flotilla flotilla; fi
`;

const fish = `# Completion of flotilla for fish. Load it with: flotilla completion fish | source
function __flotilla_complete
    set -l program (commandline -opc)[1]
    set -l line (commandline -cp | string collect)
    set -l found ($program completion fish "--line=$line" 2>/dev/null)
    if test "$found[1]" = :files
        # Fish completes file names for a command that it does not know.
        set -l token (commandline -ct)
        complete -C "__flotilla_files $token"
    else
        string join \\n -- $found
    end
end
complete -c flotilla -f -a '(__flotilla_complete)'
`;

export const scripts: ReadonlyMap<string, string> = new Map(Object.entries({ bash, zsh, fish }));
