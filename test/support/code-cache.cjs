/**
 * Loaded first in the processes that tests start: keeps what V8 compiles of `dist`, as `NODE_COMPILE_CACHE` does from Node 22 on.
 * Tests start the command many hundred times, and compiling is a third of each start. `test/package` runs the package without it.
 */
const { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } = require('node:fs');
const Module = require('node:module');
const { basename, dirname, join } = require('node:path');
const { Script } = require('node:vm');

const dist = join(__dirname, '../../dist');
const folder = join(dist, 'code-cache');
const compile = Module.prototype._compile;
const unsaved = new Map();
/** V8 compiles functions lazily, so a sample of processes extends the cache. Doing so in all would cost more than it saves. */
const isAdding = process.pid % 10 === 0;

Module.prototype._compile = function (code, file, ...rest) {
  // A script cannot use `import()`.
  if (!file.startsWith(dist) || code.includes('import(')) return compile.call(this, code, file, ...rest);
  // V8 accepts a cache for any source of the same length.
  const kept = join(folder, `${basename(file)}-${statSync(file).mtimeMs}-${process.version}`);
  const cachedData = existsSync(kept) ? readFileSync(kept) : undefined;
  const script = new Script(Module.wrap(code.replace(/^#!.*/, '')), { filename: file, cachedData });
  if (cachedData === undefined || isAdding) unsaved.set(kept, script);
  // Loading through the module itself records its children, by which `command-host.cjs` finds what to unload.
  const load = Object.assign((id) => this.require(id), Module.createRequire(file));
  return script.runInThisContext()(this.exports, load, this, file, dirname(file));
};

function save() {
  for (const [kept, script] of unsaved) {
    mkdirSync(folder, { recursive: true });
    // Processes in different namespaces can have the same id.
    const written = `${kept}.${process.pid}.${process.hrtime.bigint()}`;
    writeFileSync(written, script.createCachedData());
    renameSync(written, kept);
  }
  unsaved.clear();
}

process.on('exit', save);
// Most agents end by SIGKILL.
setTimeout(save, 2_000).unref();
