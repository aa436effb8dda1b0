import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The mount point and limit files of each version of control groups. */
const V1 = { mount: '/sys/fs/cgroup/memory', files: ['memory.limit_in_bytes'] };
const V2 = { mount: '/sys/fs/cgroup', files: ['memory.max', 'memory.high'] };

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * The lowest memory limit of this process's control group and its ancestors; infinite without one.
 * `process.constrainedMemory` ignores ancestors, such as a systemd slice or a pod.
 */
export function cgroupMemoryLimit(read: (path: string) => string = readOrEmpty): number {
  const groups = read('/proc/self/cgroup');
  const v1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(groups)?.[1];
  const own = v1 ?? /^0::(\/.*)$/m.exec(groups)?.[1] ?? '/';
  const { mount, files } = v1 === undefined ? V2 : V1;
  let lowest = Number.POSITIVE_INFINITY;
  // In a container, the mount point may be its own group, so that the deeper directories are absent.
  for (let group = own; ; group = posix.dirname(group)) {
    for (const file of files) {
      const bytes = Number(read(posix.join(mount, group, file)));
      if (bytes > 0) lowest = Math.min(lowest, bytes);
    }
    if (group === '/') return lowest;
  }
}
