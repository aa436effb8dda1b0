/** Explains the errors with which the operating system refuses to use a file. None of them is a bug. */

interface SystemError extends Error {
  /** LMDB gives the number instead of the name. */
  readonly code?: string | number;
  readonly errno?: number;
  readonly syscall?: string;
  /** A host, or the path of a Unix socket. */
  readonly address?: string;
  path?: string;
}

const CHECK_PATH = 'Check the path';
const GRANT = 'Run as its owner, or give this user access with chown or chmod';
const FREE_SPACE = 'Free some space there, or use another volume';

/** The cause and the remedy for each code. */
const explanations: Readonly<Record<string, readonly [string, string]>> = {
  ENOENT: ['no such file or directory', CHECK_PATH],
  ENOTDIR: ['a part of the path is not a directory', CHECK_PATH],
  ELOOP: ['its symbolic links form a loop', CHECK_PATH],
  ENAMETOOLONG: ['the name is too long', 'Use a shorter one'],
  EISDIR: ['it is a directory', 'Name a file'],
  EEXIST: ['the file already exists', 'Move it away, or use another path'],
  EACCES: ['permission denied', GRANT],
  EPERM: ['the operation is not permitted', GRANT],
  EROFS: ['the file system is read-only', 'Mount it writable, or use another volume'],
  ENOSPC: ['the disk is full', FREE_SPACE],
  EDQUOT: ['the disk quota is used up', FREE_SPACE],
  EFBIG: ['the file is too large', 'Raise ulimit -f, or use another volume'],
  EIO: ['input/output error', 'Check the device and the kernel log'],
  ESTALE: ['the network file system has lost the file', 'Mount it again'],
  EMFILE: ['this process has too many open files', 'Raise ulimit -n'],
  ENFILE: ['the system has too many open files', 'Raise fs.file-max'],
};

/** Node.js has no name for `EDQUOT`, whose number is that of Linux. The others are the same on every system. */
const codesByNumber: Readonly<Record<number, string>> = {
  13: 'EACCES',
  28: 'ENOSPC',
  30: 'EROFS',
  122: 'EDQUOT',
};

export interface FileProblem {
  /** The error of the system call. */
  readonly error: Error;
  /** Such as `EACCES`. */
  readonly code: string;
  /** Such as "permission denied (EACCES)". */
  readonly cause: string;
  /** Names the path, the cause and the remedy. It has no final period. */
  readonly text: string;
}

/** Returns the problem behind an error or one of its causes, if it is one of the file system. */
export function fileProblemOf(thrown: unknown): FileProblem | undefined {
  if (!(thrown instanceof Error)) return undefined;
  const error: SystemError = thrown;
  if (isOfNetwork(error)) return undefined;
  const code = codeOf(error);
  if (code === undefined) return fileProblemOf(error.cause);
  const [why, remedy] = explanations[code] ?? [error.message, 'Check the file and its volume'];
  const cause = `${why} (${code})`;
  return { error, code, cause, text: `cannot use ${error.path ?? 'a file'}: ${cause}. ${remedy}` };
}

/** Like {@link fileProblemOf}, but only if the permissions or the mount are at fault, so that the data is not in doubt. */
export function accessProblemOf(thrown: unknown): FileProblem | undefined {
  const problem = fileProblemOf(thrown);
  return ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR'].includes(problem?.code ?? '') ? problem : undefined;
}

/** Gives a file error a path if it has none, as after a failed read or write. Returns its argument. */
export function withPath(thrown: unknown, path: string): unknown {
  const error: SystemError | undefined = fileProblemOf(thrown)?.error;
  if (error !== undefined) error.path ??= path;
  return thrown;
}

/** Runs work on one file. A file error then names that path, instead of none or that of a temporary file. */
export function usingFile<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (thrown) {
    const error: SystemError | undefined = fileProblemOf(thrown)?.error;
    if (error !== undefined) error.path = path;
    throw thrown;
  }
}

/** The network shares codes with files, such as `EPERM` from a firewall. A Unix socket is a file. */
function isOfNetwork({ syscall, address }: SystemError): boolean {
  return (
    syscall === 'getaddrinfo' ||
    (typeof address === 'string' && !address.includes('/') && !address.startsWith('\0'))
  );
}

function codeOf({ code, errno = 0, path }: SystemError): string | undefined {
  if (typeof code !== 'string') return codesByNumber[code ?? 0];
  if (Object.hasOwn(explanations, code)) return code;
  return codesByNumber[-errno] ?? (typeof path === 'string' && errno !== 0 ? code : undefined);
}
