import { formatBytes, formatCount, plural } from '@flotilla/base';
import type { VerifyReport } from '@flotilla/client';
import { gidOf } from '../framework/arguments.ts';
import { defineCommand } from '../framework/command-spec.ts';
import { ExitCode, QuietExit } from '../framework/failure.ts';
import { Progress } from '../framework/text/progress.ts';

const outcomes = {
  verified: { title: 'Verified', exitCode: ExitCode.done, advice: [] },
  failed: {
    title: 'Failed',
    exitCode: ExitCode.degraded,
    advice: ['A replica is rebuilt automatically if the others form a verified quorum. See: flotilla doctor'],
  },
  incomplete: {
    title: 'Incomplete',
    exitCode: ExitCode.unavailable,
    advice: ['Some replicas could not be checked. Resolve the causes above and run verify again.'],
  },
} as const;

function reportLines(
  { result, total, verified, bytes, problems }: VerifyReport,
  isTiered: boolean,
): string[] {
  const { title, advice } = outcomes[result];
  return [
    `${title}: ${formatCount(verified)} of ${plural(total, 'replica')} passed, ${formatBytes(bytes)} read`,
    ...problems.map(
      ({ store, gid, kind, detail }) =>
        `  ${store}${gid === undefined ? '' : `, group ${gid}`}: ${kind}: ${detail}`,
    ),
    ...advice,
    ...(isTiered ? ['Cold values were not checked. See: flotilla verify --cold'] : []),
  ];
}

export const verifyCommand = defineCommand({
  usage: 'verify',
  summary: 'check replicas for corruption and divergence; exits 2 on a problem, 3 if incomplete',
  examples: ['verify', 'verify --group 1 --json'],
  flags: {
    group: [
      '--group <gid>',
      'check only this group; 0 is the controller group',
      { parse: (text: string) => gidOf(text, 0) },
    ],
    cold: ['--cold', 'instead fetch and check every value that is in the object store'],
  },
  async run(context, _args, options) {
    const { output } = context;
    const gid = options.group;
    if (options.cold) return (await import('../cluster/tier/verify-cold.ts')).verifyCold(context, gid);
    const database = await context.database();
    // The cached config needs no quorum of the controller.
    const { coresOfClients } = await import('@flotilla/client/internal/endpoints');
    const isTiered = coresOfClients.get(database)?.routes.config?.extensions?.tiering !== undefined;
    const progress = new Progress(output, 'KiB');
    const report = await database.admin
      .verify({
        gid,
        onProgress: ({ done, total, bytes }) => progress.update(done, total, Math.round(bytes / 1024)),
      })
      .finally(() => progress.clear());
    if (output.json) await output.value(report);
    else for (const line of reportLines(report, isTiered)) await output.line(line);
    const { exitCode } = outcomes[report.result];
    if (exitCode !== ExitCode.done) throw new QuietExit(exitCode);
  },
});
