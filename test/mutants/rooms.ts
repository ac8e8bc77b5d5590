/** Mutants of rooms: the limits of visitors, the callers of methods, and events. */
import { of, type Mutant } from './mutant.ts';

export const rooms: readonly Mutant[] = [
  {
    rule: 'visitors',
    breaks: 'all tokens of a task are one visitor',
    file: 'src/http/access/task-tokens.ts',
    find: "randomBytes(TOKEN_ID_BYTES).toString('base64url')",
    replace: "'same'",
    tests: of(
      'http/task-tokens',
      "a visitor above its rate uses up none of its task's, and can still open a stream",
    ),
  },
  {
    rule: 'visitors',
    breaks: 'streams keep a visitor from calling',
    file: 'src/http/access/task-limits.ts',
    find: "=== true ? 'streams' : 'calls'",
    replace: "=== true ? 'streams' : 'streams'",
    tests: of(
      'http/task-tokens',
      'a visitor holds a bounded number of streams, which keep neither it from calling nor others from following',
    ),
  },
  {
    rule: 'visitors',
    breaks: "one task takes all of a server's streams",
    file: 'src/http/requests/server-sent-events.ts',
    find: 'byTask.of(taskToken.subject) >= share',
    replace: 'byTask.of(taskToken.subject) >= max',
    tests: of('http/task-tokens', "a task takes only its share of a server's streams"),
  },
];
