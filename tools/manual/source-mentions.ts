// Finds the `flotilla` commands in the strings and comments of a source file.
import { type Node, parseSync, Visitor } from 'oxc-parser';
import { type Mention, mentionsInScript, mentionsInText, VALUE, within } from './mentions.ts';

export function mentionsInSource(path: string, text: string): Mention[] {
  const { program, comments } = parseSync(path, text, { sourceType: 'module' });
  const mentions = comments.flatMap(({ start, value }) =>
    within(text, start, mentionsInText(value)).filter(({ kind }) => kind === 'quoted'),
  );
  const seen = new Set<Node>();
  /** Joins the parts of a concatenation, because a command may continue in the next one. */
  const textOf = (node: Node): string => {
    if (node.type === 'BinaryExpression' && node.operator === '+') {
      seen.add(node.left).add(node.right);
      return textOf(node.left) + textOf(node.right);
    }
    if (node.type === 'TemplateLiteral') return node.quasis.map(({ value }) => value.cooked).join(VALUE);
    return node.type === 'Literal' && typeof node.value === 'string' ? node.value : VALUE;
  };
  const onString = (node: Node): void => {
    if (!seen.has(node)) mentions.push(...within(text, node.start, mentionsInText(textOf(node))));
  };
  new Visitor({
    BinaryExpression: onString,
    TemplateLiteral: onString,
    Literal: onString,
    // The `command` of a finding is printed for the user to paste.
    Property({ key, value }) {
      if (key.type !== 'Identifier' || key.name !== 'command') return;
      const string = value.type === 'TaggedTemplateExpression' ? value.quasi : value;
      if (string.type !== 'Literal' && string.type !== 'TemplateLiteral') return;
      seen.add(string);
      mentions.push(...within(text, string.start, mentionsInScript(textOf(string))));
    },
  }).visit(program);
  return mentions;
}
