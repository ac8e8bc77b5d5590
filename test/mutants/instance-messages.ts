/** Messages between instances of statecharts. */
import { of, type Mutant } from './mutant.ts';

const rule = 'messages between instances';
const decisions = 'src/domain/messages/decide-messages.ts';
const routes = 'src/domain/messages/routes.ts';

export const instanceMessages: readonly Mutant[] = [
  {
    rule,
    breaks: 'a message overtakes delayed ones',
    file: decisions,
    find: 'backlog !== undefined && !mayPass',
    replace: 'false',
    tests: of(
      'machines/messages',
      'a message that starts an instance does not overtake those that wait for it',
    ),
  },
  {
    rule,
    breaks: 'messages by id and by name wait in different backlogs',
    file: 'src/domain/tasks/backlogs.ts',
    find: 'const name = spec?.options?.name;',
    replace: 'const name = undefined;',
    tests: of('machines/messages', 'a full mailbox delays messages, in order across addresses and elections'),
  },
  {
    rule,
    breaks: 'a message to a failed instance is dropped',
    file: routes,
    find: "task.status === 'failed' && !lacksItsName",
    replace: "task.status === 'pending' && !lacksItsName",
    tests: of('machines/messages', 'a message to a failed instance is kept for its retry'),
  },
  {
    rule,
    breaks: 'a backlog grows without a limit',
    file: decisions,
    find: 'messages.length >= BACKLOG_MAX || bytes',
    replace: 'messages.length >= BACKLOG_MAX && bytes',
    tests: of('unit/statecharts/instance-messages'),
  },
  {
    rule,
    breaks: 'a backlog does not move when its recipient has room',
    file: 'src/domain/messages/messages-feature.ts',
    find: 'if (state.backlogs.size === 0) return null;',
    replace: "if (event.type !== 'task.messageDelayed') return null;",
    tests: of('machines/messages', 'a full mailbox delays messages, in order across addresses and elections'),
  },
];
