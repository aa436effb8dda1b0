// Preloaded into a process: blocks its event loop for 500 ms every two seconds.
setInterval(() => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  process.stdout.write('blocked\n');
}, 2_000).unref();
