import { must, Reader, Writer } from '@flotilla/base';
import { type DataGroup, ShardState } from '@flotilla/kv';
import { BackupStep, readShardPositions } from '@flotilla/wire';
import type { AppliedState } from '../checkers/moves/move-checker.ts';
import { INITIAL_FACTS, type ShardFacts } from '../checkers/moves/shard-facts.ts';

const states: Readonly<Record<ShardState, ShardFacts['state']>> = {
  [ShardState.absent]: 'absent',
  [ShardState.importing]: 'importing',
  [ShardState.serving]: 'serving',
  [ShardState.frozen]: 'frozen',
};

/** The state machine of a data group as the checks see it. */
export function stateOf(machine: DataGroup): AppliedState {
  return {
    facts: (number) => factsOf(machine, number),
    keys: (number) => machine.shard(number),
    journal: (number) =>
      machine.journals.states(0).find(({ shard, frozenBy }) => shard === number && frozenBy === 0),
    digests: (number) => must(machine.digest(number), `shard ${number} has a copy`),
  };
}

/** Returns a function that gives the attempt of the backup that marks a shard, or 0. */
export function marksOf(machine: DataGroup): (shard: number) => number {
  return (number) => {
    const out = new Writer(1_024);
    machine.backups.read({ step: BackupStep.confirm, attempt: 0 }, 0, out);
    const position = readShardPositions(new Reader(out.finish(), 1)).find(({ shard }) => shard === number);
    return position !== undefined && position.markExpiresAt > 0 ? position.attempt : 0;
  };
}

function factsOf(machine: DataGroup, number: number): ShardFacts {
  const shard = machine.shard(number);
  if (shard === undefined) return INITIAL_FACTS;
  return {
    state: states[shard.state],
    fence: shard.fence,
    moveId: shard.moveId,
    epoch: shard.epoch,
    generation: shard.generation,
    revision: shard.revision,
    timeFloor: shard.timeFloor,
    opened: shard.openExport,
    staged: shard.staging,
  };
}
