// Preloaded into a process. It kills the process at an SQLite commit, once, if the file `crash-before` or `crash-after`
// exists beside the database.
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

function crashIfAsked(db: DatabaseSync, moment: string): void {
  const request = join(dirname(db.location() ?? ''), `crash-${moment}`);
  if (!existsSync(request)) return;
  rmSync(request);
  process.kill(process.pid, 'SIGKILL');
}

const { exec } = DatabaseSync.prototype;
DatabaseSync.prototype.exec = function (this: DatabaseSync, sql: string): void {
  if (sql === 'COMMIT') crashIfAsked(this, 'before');
  exec.call(this, sql);
  if (sql === 'COMMIT') crashIfAsked(this, 'after');
};
