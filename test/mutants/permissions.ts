/** Lines of the permission templates: what each role may publish and subscribe to. */
import { of, type Mutant } from './mutant.ts';

const mute = of('integration/permissions', "%s may not publish as another user or on other roles' subjects");
const deaf = of(
  'integration/permissions',
  "%s may not subscribe to others' inboxes, replies or the private root",
);

/** Adds a line next to an existing one. */
function added(role: string, stands: string, line: string): Pick<Mutant, 'file' | 'find' | 'replace'> {
  const quoted = (subject: string): string => `    "${subject}"\n`;
  return {
    file: `infra/nats/permissions/${role}.conf`,
    find: quoted(stands),
    replace: quoted(stands) + quoted(line),
  };
}

const permission = { rule: '4, permissions', breaksAlso: [19] } as const;

export const permissions: readonly Mutant[] = [
  {
    rule: 'scopes',
    breaks: 'a caller that may not read sees whatever a method throws',
    file: 'src/http/access/write-only.ts',
    find: 'if (isPublicRejection(stored))',
    replace: 'if (stored !== undefined)',
    tests: of('http/calls', 'without read, a caller sees only the errors that are meant for it'),
  },
  {
    rule: 'scopes',
    breaks: 'a write returns the whole task to a token that may not read',
    file: 'src/http/requests/reads.ts',
    find: '...visibleTo(reply.request, body)',
    replace: '...body',
    tests: of('http/scopes', 'gets only ids and statuses from every write'),
  },
  {
    rule: 'scopes',
    breaks: 'a token that may not read can search payloads',
    file: 'src/http/routes/bulk.ts',
    find: 'checkMaySearch(request, selection);',
    replace: '',
    tests: of('http/scopes', "without the read scope, no filter of %s reveals a task's text"),
  },
  {
    rule: 'task tokens',
    breaks: 'a task token can use a route that does not accept one',
    file: 'src/http/access/task-access.ts',
    find: "if (declared === undefined) throw forbidden('use this route');",
    replace: 'if (declared === undefined) return;',
    tests: of(
      'http/task-tokens',
      'lets a task token use only the listed routes, for its own task, while it is valid',
    ),
  },
  {
    rule: 'task tokens',
    breaks: 'a task token reaches another task',
    file: 'src/http/access/task-access.ts',
    find: 'if (!isOwn) throw',
    replace: 'if (isOwn === null) throw',
    tests: of('http/task-tokens', 'logs, errors, the payload, children and the parent stay hidden'),
  },
  {
    rule: 'task tokens',
    breaks: 'a task token sends a reply address',
    file: 'src/http/access/task-access.ts',
    find: 'if (hasReference(message)) throw',
    replace: 'if (hasReference(null)) throw',
    tests: of(
      'http/task-tokens',
      'a token sends only the granted types, within its size, and without references or options',
    ),
  },
  {
    rule: 'task tokens',
    breaks: 'a task token reads logs',
    file: 'src/http/access/task-views.ts',
    find: "    case 'log':\n      return null;",
    replace: "    case 'log':\n      return piece;",
    tests: of('http/task-tokens', 'logs, errors, the payload, children and the parent stay hidden'),
  },
  {
    rule: 'task tokens',
    breaks: 'a task token outlives the token that minted it',
    file: 'src/http/access/task-tokens.ts',
    find: 'setMinters(minters: readonly TokenEntry[]): void {',
    replace: 'setMinters(_: unknown, minters = this.#minters): void {',
    tests: of('http/task-tokens', '%s the minting token revokes its task tokens and closes their streams'),
  },
  {
    rule: 'machines, addresses',
    breaks: 'an address in an event starts a task',
    file: 'src/machines/inputs.ts',
    find: 'tree.references.fromOutside(event)',
    replace: 'event',
    tests: of('machines/driver'),
  },
  {
    ...permission,
    breaks: 'an agent that may lead may vote as any other',
    ...added('electable-agent', 'conclave.<fleet>.agent.ballot.<name>', 'conclave.<fleet>.agent.ballot.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an agent that may lead may delete the ledger',
    ...added('electable-agent', '_conclave.<fleet>.ledger', '$JS.API.STREAM.DELETE.CONCLAVE_<fleet>'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an agent that may lead hears the inboxes of all',
    ...added('electable-agent', '_conclave.<fleet>.inbox.<name>', '_conclave.<fleet>.inbox.*'),
    tests: deaf,
  },
  {
    ...permission,
    breaks: 'a client may report as any agent',
    ...added('client', 'conclave.<fleet>.api.submit', 'conclave.<fleet>.agent.report.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'a client may control agents',
    ...added('client', 'conclave.<fleet>.api.submit', 'conclave.<fleet>.api.remove'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'a client hears the answers to others',
    ...added('client', '_INBOX_client.<fleet>.<name>.>', '_INBOX_client.<fleet>.>'),
    tests: deaf,
  },
  {
    ...permission,
    breaks: 'a client may vote as any person',
    ...added('client', 'conclave.<fleet>.api.submit', 'conclave.<fleet>.person.ballot.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an operator may vote as any person',
    ...added('operator', 'conclave.<fleet>.person.ballot.<name>', 'conclave.<fleet>.person.ballot.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an HTTP server may append to the ledger',
    ...added('http-server', 'conclave.<fleet>.api.submit', '_conclave.<fleet>.ledger'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an HTTP server may give work to agents',
    ...added('http-server', 'conclave.<fleet>.api.submit', '_conclave.<fleet>.inbox.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an HTTP server hears the private root',
    ...added('http-server', 'conclave.<fleet>.event.>', '_conclave.<fleet>.>'),
    tests: deaf,
  },
  {
    ...permission,
    breaks: 'an HTTP server may not follow the ledger',
    file: 'infra/nats/permissions/http-server.conf',
    find: '    "$JS.API.CONSUMER.CREATE.CONCLAVE_<fleet>.*"\n',
    replace: '',
    tests: of('unit/infra/permission-files', 'whoever may read the streams may follow the ledger'),
  },
  {
    ...permission,
    breaks: 'an operator may report as any agent',
    ...added('operator', 'conclave.<fleet>.api.submit', 'conclave.<fleet>.agent.report.*'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an operator may empty the ledger',
    ...added('operator', 'conclave.<fleet>.api.submit', '$JS.API.STREAM.PURGE.CONCLAVE_<fleet>'),
    tests: mute,
  },
  {
    ...permission,
    breaks: 'an operator hears the private root',
    ...added('operator', 'conclave.<fleet>.event.>', '_conclave.<fleet>.>'),
    tests: deaf,
  },
];
