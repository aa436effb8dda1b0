// Keeps a copy of a stopped store's files on its own volume. The image has neither a shell nor `cp`.
//   kubectl exec -i POD -- node - save [RECOVERY]|revert|remove < safety-copy.cjs
const fs = require('node:fs');
const { join } = require('node:path');

const data = /** @type {string} */ (process.env.FLOTILLA_DATA);
const copy = join(data, 'safety-copy');
const partial = `${copy}.partial`;
// Names the recovery that has made the copy. A repeated save accepts only the copy of its own recovery.
const label = `${copy}.recovery`;

/** @param {string} directory */
const storeFilesIn = (directory) =>
  fs.readdirSync(directory).filter((name) => name !== 'lost+found' && !name.startsWith('safety-copy'));
/** @param {string} path */
const erase = (path) => fs.rmSync(path, { recursive: true, force: true });

/** @param {string} path */
function sync(path) {
  const fd = fs.openSync(path, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

/**
 * @param {string} from
 * @param {string} to
 */
function copyFiles(from, to) {
  fs.mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const name of storeFilesIn(from)) {
    const [source, target] = [join(from, name), join(to, name)];
    const stats = fs.statSync(source);
    if (stats.isDirectory()) copyFiles(source, target);
    else if (stats.isFile()) {
      process.stderr.write(`copying ${source}\n`);
      fs.copyFileSync(source, target, fs.constants.COPYFILE_FICLONE);
      sync(target);
    }
  }
  sync(to);
}

function checkStopped() {
  if (process.env.STORE_STOPPED !== 'true')
    throw new Error('this pod runs a store: patch the StatefulSet with stop-stores.yaml, and delete the pod');
}

function save(recovery = '') {
  checkStopped();
  if (fs.existsSync(copy)) {
    if (recovery !== '' && fs.existsSync(label) && fs.readFileSync(label, 'utf8') === recovery)
      return `${copy} is already saved`;
    throw new Error(`${copy} already exists: keep it, or first use the action remove`);
  }
  if (storeFilesIn(data).length === 0) throw new Error(`${data} is empty: choose a pod that has survived`);
  erase(partial);
  fs.writeFileSync(label, recovery, { flush: true });
  try {
    copyFiles(data, partial);
    fs.renameSync(partial, copy);
  } finally {
    erase(partial);
  }
  sync(data);
  return `saved ${copy}`;
}

function revert() {
  checkStopped();
  if (!fs.existsSync(copy)) throw new Error(`${copy} does not exist, and nothing was changed`);
  for (const name of storeFilesIn(data)) erase(join(data, name));
  copyFiles(copy, data);
  return `reverted to ${copy}`;
}

function remove() {
  // An interrupted removal must not leave something that looks like a whole copy.
  if (fs.existsSync(copy)) fs.renameSync(copy, partial);
  erase(partial);
  erase(label);
  return `removed ${copy}`;
}

try {
  const action = [save, revert, remove].find(({ name }) => name === process.argv[2]);
  if (action === undefined) throw new Error('name one of the actions save, revert and remove');
  process.stdout.write(`${action(process.argv[3])}\n`);
} catch (error) {
  process.stderr.write(`error: ${/** @type {Error} */ (error).message}\n`);
  process.exitCode = 1;
}
