#!/usr/bin/env node
import nodeModule from 'node:module';

/** The entry point. It imports all other code dynamically, after the version check, the compile cache and the signal handlers. */

// Earlier releases of Node.js 26 have security faults in TLS servers.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  process.stderr.write(
    `error: flotilla needs Node.js 26.15 or later, but this is Node.js ${process.versions.node}. ` +
      'Install a newer version, and run the command again.\n',
  );
  process.exit(1);
}

// The compile cache halves startup time. On an older Node.js, a named import would fail before the version check.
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
