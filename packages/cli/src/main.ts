#!/usr/bin/env node
import nodeModule from 'node:module';

/** The entry point. It imports all other code dynamically, after the version check, the compile cache and the signal handlers. */

const wantedMajor = 26;
const major = Number(process.versions.node.split('.')[0]);
if (major < wantedMajor) {
  const { CommandFailure, failureOf, failureText } = await import('./framework/failure.ts');
  const message =
    `flotilla runs on Node ${wantedMajor} or newer, and this is Node ${process.versions.node}. ` +
    `Start it with: npx --yes node@${wantedMajor} ${process.argv.slice(1).join(' ')}`;
  process.stderr.write(`${failureText(failureOf(new CommandFailure(message)))}\n`);
  process.exit(1);
}

// The compile cache halves startup time. A named import would fail on Node 20, before the version check.
nodeModule.enableCompileCache();

const { applySignalPolicy } = await import('@flotilla/server/internal/signal-policy');
applySignalPolicy();

if (import.meta.url.endsWith('.ts')) {
  const { shortenSourceImports } = await import('./source-imports.ts');
  shortenSourceImports();
}

const { run } = await import('./program.ts');
const { withCompleteWrites } = await import('./framework/output.ts');
const { stdin, stderr, env } = process;
const stdout = withCompleteWrites(process.stdout);
process.exit(await run(process.argv.slice(2), { stdin, stdout, stderr, environment: env }));
