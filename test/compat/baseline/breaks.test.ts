import { expect, test } from 'vitest';
import { breaksOf, withoutUpgradeStep } from './breaks.ts';
import type { Surface } from './surface.ts';

const baseline: Surface = new Map([
  ['type flotilla/client ListingTx', ['keys']],
  ['command flotilla shards', ['--force', '--plan']],
  ['type flotilla/client Options', ['tls', 'tls.ca', 'token']],
  ['required flotilla/client Options', []],
]);
const current: Surface = new Map([
  ['command flotilla shards', ['--plan']],
  ['type flotilla/client Options', ['token']],
  ['required flotilla/client Options', ['token']],
]);

test('additions and relaxed requirements break nothing', () => {
  expect(breaksOf(current, baseline)).toEqual([]);
});

test('removals and new requirements are breaks, without the members of what is missing', () => {
  expect(breaksOf(baseline, current).map(({ text }) => text)).toEqual([
    'type flotilla/client ListingTx is missing',
    'command flotilla shards: --force is missing',
    'type flotilla/client Options: tls is missing',
    'flotilla/client Options: token is required',
  ]);
});

const steps = `- Replace \`ListingTx\` by \`Tx\`.
- Omit \`--force\` from
  \`flotilla shards double\`.
- Remove \`Options.tls\`, and set \`token\`.
`;
const upgrade = '### Before you upgrade\n\n';
const all = ['ListingTx', '--force', 'tls', 'token'];

test.each<[string, string, string[]]>([
  ['steps for all', upgrade + steps, []],
  ['no steps', '', all],
  ['steps under another heading', `${upgrade}### Removed\n\n${steps}`, all],
  ['steps of an earlier version', `${upgrade}## 1.0.0\n\n${upgrade}${steps}`, all],
  ['a name outside code', upgrade + steps.replace('`ListingTx`', 'ListingTx'), ['ListingTx']],
  ['a longer name', upgrade + steps.replace('--force', '--force-all'), ['--force']],
  [
    'the flag of another command',
    `${upgrade}${steps.replace('shards', 'leave')}- Run \`shards\`.`,
    ['--force'],
  ],
])('the breaks that fail in a changelog with %s', (_, text, failing) => {
  const changelog = `# Changelog\n\n## 1.1.0 (unreleased)\n\n${text}`;
  const left = withoutUpgradeStep(breaksOf(baseline, current), changelog, '1.1.0');
  expect(left.map(({ names }) => names.at(-1))).toEqual(failing);
});
