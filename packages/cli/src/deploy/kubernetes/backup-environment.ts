import { formatList } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';

/** Reads the file of `--backup-env`. No message quotes a value. */

/** Others, such as `AWS_PROFILE`, may refer to files that a pod does not have. */
const USABLE: readonly string[] = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_REGION',
  'AWS_DEFAULT_REGION',
  'AWS_ENDPOINT_URL',
  'AWS_ENDPOINT_URL_S3',
  'AWS_EC2_METADATA_DISABLED',
  'AWS_MAX_ATTEMPTS',
  'AWS_REQUEST_CHECKSUM_CALCULATION',
  'AWS_RESPONSE_CHECKSUM_VALIDATION',
  'AWS_USE_DUALSTACK_ENDPOINT',
  'AWS_USE_FIPS_ENDPOINT',
  'FLOTILLA_S3_ADDRESSING',
];

const ASSIGNMENT = /^(?:export\s+)?([A-Za-z]\w*_\w+)\s*=(.*)$/;
const VALUE = /^(?:\s*(?:"([^"]*)"|'([^']*)'|([^\s"'#]\S*))|(#\S*))?(?:\s+#.*)?$/;

interface BackupEnvironment {
  readonly variables: ReadonlyMap<string, string>;
  /** The path in `AWS_CA_BUNDLE`. Pods get a copy of the file instead. */
  readonly caBundle: string | undefined;
  readonly warnings: readonly string[];
}

function invalid(problem: string): CommandFailure {
  return new CommandFailure(`--backup-env: ${problem}`);
}

function parseValue(text: string, place: string): string {
  const match = VALUE.exec(text);
  const [, doubleQuoted, literal, bare, afterHash] = match ?? [];
  const value = doubleQuoted ?? literal ?? bare ?? afterHash ?? '';
  if (match === null || /[^ -~]/.test(value))
    throw invalid(`${place} has a space, a quote or a character that is not ASCII: correct its value`);
  if (literal === undefined && /^\$|\$[{(]/.test(value))
    throw invalid(`${place} refers to a variable: write the value itself, in single quotes if it has a $`);
  return value;
}

/** `env` prints a path with spaces without quotes. */
function parsePath(text: string): string | undefined {
  const match = VALUE.exec(text);
  return (match === null ? text.trim() : (match[1] ?? match[2] ?? match[3])) || undefined;
}

/** Unlike `util.parseEnv`, skips no malformed line and does not end a secret at a `#`. */
export function parseBackupEnvironment(text: string): BackupEnvironment {
  const variables = new Map<string, string>();
  const ignored: string[] = [];
  let caBundle: string | undefined;
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue;
    const [, spelling, rest = ''] = ASSIGNMENT.exec(line.trim()) ?? [];
    if (spelling === undefined) throw invalid(`line ${at + 1} does not have the form AWS_NAME=VALUE`);
    const name = spelling.toUpperCase();
    if (name === 'AWS_CA_BUNDLE') {
      caBundle = parsePath(rest);
      continue;
    }
    if (!USABLE.includes(name)) {
      ignored.push(name);
      continue;
    }
    const place = `${name} in line ${at + 1}`;
    const value = parseValue(rest, place);
    if ((variables.get(name) ?? value) !== value) throw invalid(`${place} is already set: keep one value`);
    if (value === '') continue;
    if (name.startsWith('AWS_ENDPOINT_URL') && !/^https?:$/.test(URL.parse(value)?.protocol ?? ''))
      throw invalid(`${place} is not a URL: use the form https://HOST:PORT`);
    variables.set(name, value);
  }
  if (variables.has('AWS_ACCESS_KEY_ID') !== variables.has('AWS_SECRET_ACCESS_KEY'))
    throw invalid('set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither');
  // The AWS CLI reads both names, but the S3 client only the first.
  const region = variables.get('AWS_REGION') ?? variables.get('AWS_DEFAULT_REGION');
  if (region !== undefined) variables.set('AWS_REGION', region);
  return { variables, caBundle, warnings: [...warningsOf(variables, ignored)] };
}

function* warningsOf(variables: ReadonlyMap<string, string>, ignored: readonly string[]): Generator<string> {
  if (ignored.length > 0)
    yield `ignored ${formatList(ignored)}: add to secrets/backup.env what the pods need`;
  if (!variables.has('AWS_ACCESS_KEY_ID'))
    yield 'no S3 key was given: add one to secrets/backup.env, or give the service account flotilla-backup a workload identity';
  if (variables.has('AWS_SESSION_TOKEN'))
    yield 'backups will stop when AWS_SESSION_TOKEN expires: put a permanent key in secrets/backup.env';
}
