// A reporter of vitest that prints the files with the most processor time. tools/test-setup.ts measures it.
import type { Reporter, TestModule } from 'vitest/node';

declare module 'vitest' {
  interface TaskMeta {
    /** Of a file, with its imports and the processes that it has started and ended. */
    processorSeconds?: number;
  }
}

const FILES_MAX = 30;

export default class ProcessorTime implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules
      .map((module) => ({ name: module.relativeModuleId, seconds: module.meta().processorSeconds ?? 0 }))
      .filter(({ seconds }) => seconds >= 1)
      .sort((left, right) => right.seconds - left.seconds);
    for (const { name, seconds } of files.slice(0, FILES_MAX))
      console.log(`slow: ${seconds.toFixed(1).padStart(5)} s  ${name}`);
  }
}
