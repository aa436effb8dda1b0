import { decodeTextFile, formatChoices, formatList, quote } from '@flotilla/base';
import { type EvidenceReport, type Proof, verifyProof } from '@flotilla/client';
import { timestampText } from '../cluster/config/text.ts';
import { type Context, defineCommand } from '../framework/command-spec.ts';
import { CommandFailure, ExitCode } from '../framework/failure.ts';
import { offline } from '../framework/inapplicable-flags.ts';
import { inputName, readAll } from '../framework/stdin.ts';
import { tableLines } from '../framework/text/table.ts';

function section(heading: string, titles: readonly string[], rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return ['', `${heading}: none`];
  const columns = titles.map((title) => ({ title }));
  return ['', `${heading}:`, ...tableLines(columns, rows).map((line) => `  ${line}`)];
}

function reportLines({ isOn, keys, proofs, suspicions, unanswered }: EvidenceReport): string[] {
  const proofRows = proofs.map(({ id, storeId, incarnation, what }) => [id, storeId, incarnation, what]);
  // The text comes from a store, which may be the one that misbehaves.
  const suspicionRows = suspicions.map(({ storeId, kind, reporter, sinceMs, what }) => [
    storeId,
    kind,
    reporter,
    timestampText(Math.min(sinceMs, Date.UTC(9999))),
    what.replace(/[^ -~]/g, '?'),
  ]);
  const keyRows = keys.map(({ storeId, fingerprint, isConfirmed }) => [
    storeId,
    fingerprint,
    isConfirmed ? 'yes' : 'no',
  ]);
  return [
    isOn ? 'evidence is on' : 'evidence is off; turn it on with: flotilla policy --evidence on',
    ...(unanswered.length === 0 ? [] : [`no answer from ${formatList(unanswered)}`]),
    ...section('Proofs', ['ID', 'STORE', 'INCARNATION', 'CONFLICT'], proofRows),
    ...section('Suspicions', ['STORE', 'KIND', 'REPORTER', 'SINCE', 'OBSERVATION'], suspicionRows),
    ...section('Keys', ['STORE', 'FINGERPRINT', 'CONFIRMED'], keyRows),
  ];
}

function withoutFile({ file: _, ...proof }: Proof): Omit<Proof, 'file'> {
  return proof;
}

async function list({ output, database }: Context): Promise<void> {
  const report = await (await database()).admin.evidence();
  if (output.json) await output.value({ ...report, proofs: report.proofs.map(withoutFile) });
  else for (const line of reportLines(report)) await output.line(line);
}

async function exportProof({ output, database }: Context, id: string): Promise<void> {
  const { proofs } = await (await database()).admin.evidence();
  const proof = proofs.find((each) => each.id === id);
  if (proof === undefined)
    throw new CommandFailure(`there is no proof ${quote(id)}: see flotilla evidence list`);
  await (output.json ? output.value(proof) : output.write(proof.file));
}

async function verify({ output, io }: Context, file: string): Promise<void> {
  const result = verifyProof(decodeTextFile(await readAll(file, io)));
  if (!result.isValid) {
    const message = `${inputName(file)} is not a valid proof: ${result.reason}`;
    throw new CommandFailure(message, ExitCode.refused, 'FLOTILLA_DECODE');
  }
  const { id, clusterId, storeId, incarnation, fingerprint, what } = result.proof;
  const lines = [
    `proof ${id} is valid: ${what}`,
    `store        ${storeId}, incarnation ${incarnation}`,
    `cluster      ${clusterId}`,
    `fingerprint  ${fingerprint}`,
    `It counts against ${storeId} only if this is the fingerprint that you have recorded for that store.`,
  ];
  if (output.json) await output.value({ isValid: true, ...withoutFile(result.proof) });
  else for (const line of lines) await output.line(line);
}

const actions = ['list', 'export', 'verify'];

export const evidenceCommand = defineCommand({
  usage: 'evidence <action> [id-or-file]',
  summary: 'examine the evidence against stores that misbehave',
  examples: ['evidence list', 'evidence verify proof.txt'],
  choices: actions,
  actions: {
    list: { summary: 'list proofs and suspicions', options: [] },
    export: { argument: '<id>', summary: 'print a proof', options: [] },
    verify: { argument: '<file>', summary: 'check an exported proof offline', options: [] },
  },
  inapplicable: ([action]) => [action === 'verify' && offline('evidence verify')],
  check([action, argument]) {
    if (!actions.includes(action))
      throw new CommandFailure(`unknown action ${quote(action)}: use evidence ${formatChoices(actions)}`);
    if ((action === 'list') !== (argument === undefined))
      throw new CommandFailure('use evidence list, evidence export ID or evidence verify FILE');
  },
  async run(context, [action, argument = '']) {
    if (action === 'list') await list(context);
    else await (action === 'export' ? exportProof : verify)(context, argument);
  },
});
