// Measures the shard copy rate without pacing or concurrent writes.
//
//   node tools/bootstrap.mjs tools/bench/move-rate.ts [--values 4KiB,128] [--bytes 200MB] [--moves 5]
import { empty, fill, moveShard, spreadOf, withCluster } from './lib/moves.ts';
import { bytesOf, printLine, readOptions } from './lib/program.ts';

const options = readOptions(
  'Copies a shard between two groups without pacing and prints bytes and records a second.',
  {
    values: { fallback: '4KiB,128', help: 'sizes of the values, one measurement each' },
    bytes: { fallback: '200MB', help: 'total size of keys and values in the shard' },
    moves: { fallback: '5', help: 'moves per value size' },
  },
);

await withCluster(async (db) => {
  await db.admin.policy({ moveBytesPerSecond: 0 });
  const results: object[] = [];
  for (const values of options.values.split(',')) {
    const bytes = bytesOf(options.bytes);
    const records = await fill(db, values, bytes, bytesOf(values));
    const tookMs: number[] = [];
    for (let at = 0; at < Number(options.moves); at++) tookMs.push((await moveShard(db)).tookMs);
    await empty(db, values);
    const took = spreadOf(tookMs);
    const megabytesPerSecond = Math.round(bytes / took.median / 100) / 10;
    const recordsPerSecond = Math.round((records / took.median) * 1_000);
    results.push({ values, bytes, records, tookMs: took, megabytesPerSecond, recordsPerSecond });
    printLine(
      `values of ${values}: ${records} records in ${took.median} ms (max ${took.max}): ` +
        `${megabytesPerSecond} MB/s, ${recordsPerSecond} records/s`,
    );
  }
  printLine(JSON.stringify({ bench: 'move-rate', results }));
});
