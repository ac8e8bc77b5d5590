/**
 * A process that runs the built command again and again, because starting Node and loading the command's libraries costs ten
 * times as much as a typical command does. `command-hosts.ts` is the other side.
 *
 * Its arguments are the path of the command and a separator. Each line on file descriptor 3 is one run, with its words, its
 * variables and its folder. Where the command would exit, this process writes the separator to both outputs instead, followed by
 * the exit code and a line end. If the command has left behind anything that the next one could notice, it does exit.
 */
const { createRequire } = require('node:module');
const { Socket } = require('node:net');
const { createInterface } = require('node:readline');
const { setImmediate: nextTurn } = require('node:timers/promises');

const [node, , program, separator] = process.argv;
const exit = process.exit.bind(process);
const outputs = [process.stdout, process.stderr];
/** The command listens to these, and relies on its exit to stop. */
const listenedEvents = ['uncaughtException', 'unhandledRejection', 'SIGINT', 'SIGTERM', 'SIGHUP'];

/** The timers of the current run. An exit would end them too. */
const timers = [];
for (const name of ['setTimeout', 'setInterval'])
  globalThis[name] = new Proxy(globalThis[name], {
    apply(set, self, given) {
      timers.push(Reflect.apply(set, self, given));
      return timers.at(-1);
    },
  });

createInterface({ input: new Socket({ fd: 3 }) })
  .on('line', (line) => run(JSON.parse(line)))
  .on('close', () => exit(1));

function run({ words, env, cwd }) {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, env);
  process.chdir(cwd);
  process.argv = [node, program, ...words];
  const before = leftovers();
  process.exit = (code) => void finish(code ?? process.exitCode ?? 0, before);
  forget(require.cache[require.resolve(program)]);
  // The `require` of this module would keep every copy of the command alive.
  createRequire(__filename)(program);
}

async function finish(code, before) {
  for (const timer of timers.splice(0)) clearTimeout(timer);
  for (const event of listenedEvents) process.removeAllListeners(event);
  for (const output of outputs) output.removeAllListeners('error');
  // A socket that was just closed is listed until the end of this turn of the event loop.
  await nextTurn();
  if (leftovers() !== before) exit(code);
  for (const output of outputs) output.write(`${separator}${code}\n`);
}

/** Sockets, child processes and other resources, the work that is left for the exit, and whether the standard input was read. */
function leftovers() {
  return String([
    process.getActiveResourcesInfo().sort(),
    process.listenerCount('exit'),
    process.stdin.readableFlowing,
  ]);
}

/** Unloads a module and all that depend on it, so that the command's own code starts afresh. The libraries stay. */
function forget(loaded) {
  if (loaded === undefined || require.cache[loaded.id] !== loaded) return;
  Reflect.deleteProperty(require.cache, loaded.id);
  for (const other of Object.values(require.cache)) if (other.children.includes(loaded)) forget(other);
}
