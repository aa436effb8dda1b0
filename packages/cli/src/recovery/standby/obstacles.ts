import { plural } from '@flotilla/base';
import { warningText } from '../succession/text.ts';
import type { Session } from './session.ts';

/** A plan reads only shard 0, so it also reports the standby's problems, such as a group without a quorum or a full disk. */
export async function noteObstacles({
  output,
  admin,
  call: { timeout, signal },
}: Pick<Session, 'output' | 'admin' | 'call'>): Promise<void> {
  const { problems, standby } = await admin.status({ timeout, signal });
  if (standby === undefined) return;
  const warnings = problems
    .filter(({ severity }) => severity !== 'advice')
    .map(({ what, evidence }) => `${what}: ${evidence}`);
  const { shards } = await admin.config(undefined, { timeout, signal });
  const moves = shards.filter(({ intent }) => intent !== undefined).length;
  if (moves > 0)
    warnings.push(
      `${plural(moves, 'shard move')} can delay the promotion: see \`flotilla moves\` and \`flotilla cancel\``,
    );
  for (const warning of warnings) output.note(warningText(warning, output.json));
}
