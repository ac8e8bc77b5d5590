/** Rules for running a fleet: who may call its HTTP server, how that server stops, and what `healthy` means. */
import { of, type Mutant } from './mutant.ts';

const health = 'src/runtime/leader/work-health';
const tests = of('simulation/health/work-health');

export const operations: readonly Mutant[] = [
  {
    rule: 'HTTP, local only',
    breaks: 'a server without tokens serves forwarded requests',
    file: 'src/http/access/local-only.ts',
    find: 'if (forwarded !== undefined)',
    replace: "if (forwarded === 'none')",
    tests: of('http/proxy'),
  },
  {
    rule: 'HTTP, local only',
    breaks: 'a server without tokens serves requests although its address is public',
    file: 'src/http/access/local-only.ts',
    find: 'if (refusal !== null) return refusal;',
    replace: '',
    tests: of('http/proxy'),
  },
  {
    rule: 'HTTP, shutdown',
    breaks: 'a server closes without waiting for the requests in flight',
    file: 'src/http/server.ts',
    find: 'await parts.shutdown.drain()',
    replace: '0',
    tests: of(
      'http/shutdown',
      'readiness fails, new requests are refused, and a request in flight is answered',
    ),
  },
  {
    rule: 'health',
    breaks: 'problems with the work do not degrade the fleet',
    file: 'src/domain/health/health.ts',
    find: '(problem) => problem.cause === cause',
    replace: '() => false',
    tests,
  },
  {
    rule: 'health',
    breaks: 'handlers that each stop a little late count as hung',
    file: `${health}/hung-handlers.ts`,
    find: 'known?.handler === handler',
    replace: 'known !== undefined',
    tests,
  },
  {
    rule: 'health',
    breaks: 'paused tasks count as starved',
    file: `${health}/starved-tasks.ts`,
    find: 'if (pauseOfTask(this.#options.state, task.spec) === undefined)',
    replace: '',
    tests,
  },
  {
    rule: 'health',
    breaks: 'a new leader forgets that a task type is failing',
    file: `${health}/failing-types.ts`,
    find: '>= since)) this.#count(task);',
    replace: '>= Infinity)) this.#count(task);',
    tests,
  },
];
