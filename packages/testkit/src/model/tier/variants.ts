import { batch, patch, writer } from '../move/variants/variant.ts';
import type { Patch } from '../patches.ts';
import type { FaultyVariant } from '../search-spec.ts';

const applier = 'kv/src/tiering/applier.ts';
const reader = 'kv/src/tiering/tier-reader.ts';
const sweep = 'kv/src/tiering/sweep.ts';

function variant(
  name: string,
  rule: string,
  bounds: string,
  change: Patch,
  harm = 'value lost',
): FaultyVariant {
  return { name, rule, harm, bounds, patches: [change] };
}

export const variants: readonly FaultyVariant[] = [
  variant(
    'offload-any-version',
    'an offload names the record that was uploaded',
    'writes',
    patch(applier, '!hasItemHash(stored, hash)', 'false'),
  ),
  variant(
    'offload-after-deadline',
    'no reference is added after the deadline',
    'writes',
    patch(applier, 'group.timeOf(shard) >= objectDeadline(object)', 'false'),
  ),
  variant(
    'command-on-stub',
    'a command that needs a cold value waits',
    'writes',
    patch(batch, 'shard.coldBytes > 0', 'false'),
    'wrong read',
  ),
  variant(
    'recall-unverified',
    'a recalled value matches the item hash',
    'writes',
    patch('kv/src/tiering/stub.ts', 'hasItemHash(record, itemHashOf(stub))', 'true'),
    'wrong read',
  ),
  variant(
    'conversion-not-mirrored',
    'a change of representation is repeated in the halves',
    'split',
    patch(writer, 'shard.split?.hasPassed(item.kind, item.name) === true', 'false'),
  ),
  variant(
    'collect-before-deadline',
    'every slice is from after the deadline',
    'writes',
    patch(sweep, 'objectDeadline(object) <= sweep.time', 'true'),
  ),
  variant(
    'collect-during-move',
    'a slice does not count during an export',
    'move',
    patch(reader, 'openExport === undefined && mark', 'mark'),
  ),
  variant(
    'collect-during-backup',
    'a slice does not count while the shard is marked',
    'backup',
    patch(reader, 'mark === undefined', 'true'),
  ),
  variant(
    'collect-across-split',
    'a split restarts the sweep',
    'split',
    patch(sweep, 'slice.depth > sweep.depth', 'false'),
  ),
  variant(
    'collect-without-events',
    'the stubs in events are references',
    'watch',
    patch(reader, 'name[0] === SystemItemType.event', 'false'),
  ),
  variant(
    'collect-backwards',
    'the slices of a shard do not go back in revision',
    'watch',
    patch(sweep, 'slice.revision < sweep.revision', 'false'),
  ),
];
