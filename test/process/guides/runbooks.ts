import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf } from '../../support/process/application.ts';
import { type Running, root } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// Runs each `flotilla` and `curl` command of the alerts' runbooks. Only the words in capitals are replaced.

/** A store that the runbooks may drain, stop and forget. */
interface SpareStore {
  readonly id: string;
  readonly address: string;
  readonly running: Running;
}

interface Status {
  readonly groups: readonly {
    readonly gid: number;
    readonly replicas: readonly { readonly storeId: string }[];
  }[];
}

type Values = Readonly<Record<string, string | number>>;

function commandsOfRunbooks(): Set<string> {
  const folder = join(root, 'docs', 'runbooks');
  // The runbook for deleted keys has a test of its own.
  const pages = readdirSync(folder).filter((name) => name !== 'keys-deleted.md');
  const text = pages.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n');
  const commands = text.match(/(?<=^ *)(?:flotilla|curl) .+|(?<=`)(?:flotilla|curl)\s[^`]+/gm) ?? [];
  return new Set(commands.map((command) => command.replace(/\s+/g, ' ')));
}

/** `paste` runs commands in the directory of the production guide, with an admin's credentials. */
export async function expectRunbooksRun(
  paste: (command: string) => Running,
  spare: SpareStore,
): Promise<void> {
  const commands = commandsOfRunbooks();
  const remaining = new Set(commands);
  const defaults = {
    STORE: spare.id,
    ADDRESS: spare.address,
    DEST: 'backups',
    KEY: 'certs/backup-encryption.key',
  };
  const start = (command: string, values: Values = {}): Running => {
    expect([...commands]).toContain(command);
    remaining.delete(command);
    const all: Values = { ...defaults, ...values };
    return paste(
      command.replace(/\b[A-Z]+\b/g, (name) => String(all[name] ?? expect.fail(`${command} needs ${name}`))),
    );
  };
  const run = (command: string, values?: Values): Promise<string> => outputOf(start(command, values));
  const expectRefusal = async (command: string, reason: string, values?: Values): Promise<void> => {
    await expect(run(command, values)).rejects.toThrow(new RegExp(`^exit code 1\\n.*${reason}`, 's'));
  };
  const prepare = (command: string): Promise<string> => outputOf(paste(command));
  const settled = (): Promise<string> =>
    until(
      'a healthy cluster without moves',
      async () => {
        const status = paste('flotilla status --json');
        const isHealthy = (await status.exit).code === 0;
        return isHealthy && (await prepare('flotilla moves --json')) === '' ? status.out.join('') : undefined;
      },
      120_000,
    );

  const { groups }: Status = JSON.parse(await settled());
  const storesOf = ({ replicas }: Status['groups'][number]): string[] =>
    replicas.map(({ storeId }) => storeId);
  const group = groups.find((each) => each.gid > 0 && storesOf(each).includes(spare.id));
  const GID = group?.gid ?? expect.fail(`${spare.id} has no replica`);
  const OTHER = ['s1', 's2', 's3'].find((id) => group !== undefined && !storesOf(group).includes(id)) ?? '';

  expect(await run('curl --cacert "$FLOTILLA_TLS_CA" https://ADDRESS/readyz')).toBe('ready');
  expect(await run('curl --cacert "$FLOTILLA_TLS_CA" https://ADDRESS/livez')).toBe('ok');
  await run('flotilla backup create DEST --encryption-key KEY');
  await run('flotilla backup unfollow');
  await run('flotilla transfer-leader GID STORE', { GID });
  await run('flotilla replace GID --from STORE --to OTHER', { GID, OTHER });
  await run('flotilla replace GID --cancel', { GID });

  // At this rate, the move of these records takes over ten minutes, so it is still open when it is cancelled.
  const records = `for n in $(seq 40); do printf '{"key":"{large}%s","value":"%020000d"}\\n' $n 0; done`;
  await prepare(`${records} | flotilla load -; flotilla policy --move-rate 1KB`);
  const place = JSON.parse(await prepare('flotilla where {large} --json'));
  await run('flotilla move SHARD GID', { SHARD: place.shard, GID: place.group === 1 ? 2 : 1 });
  const { moveId } = JSON.parse(await prepare('flotilla moves --json'));
  await run('flotilla cancel MOVE/SHARD', { MOVE: moveId, SHARD: place.shard });
  await prepare('flotilla policy --move-rate unlimited');

  // No store has misbehaved. `membership/evidence.test.ts` exports and verifies a real proof.
  await expectRefusal('flotilla evidence export ID > proof.txt', 'there is no proof', { ID: '3fa9c01b77de' });
  await expectRefusal('flotilla evidence verify proof.txt', 'is not a valid proof');

  await prepare('mkdir cold; flotilla tier init "$PWD/cold"');
  // Exit code 2 reports a finding, such as a slow disk on a busy machine.
  for (const command of ['flotilla status', 'flotilla doctor'])
    expect((await start(command).exit).code).toBeOneOf([0, 2]);
  const removal = ['flotilla drain STORE', 'flotilla drain STORE --undo', 'flotilla forget STORE'] as const;
  for (const command of remaining) if (!removal.some((each) => each === command)) await run(command);

  const [drain, undo, forget] = removal;
  for (const command of [drain, undo, drain]) await run(command);
  await spare.running.stop();
  await run(forget);
  expect([...remaining]).toEqual([]);
}
