/** Prints a generated program as the code that it stands for. */
import type { Node, Program, Step } from './programs.ts';
import { errorOf } from './step-errors.ts';

export function sourceOf({ root, features, messages, cancelAt, sharesState, successor }: Program): string {
  return [
    `// features: ${features.join(',') || 'none'}; ${sharesState ? 'one state for all branches' : 'a state for each branch'}`,
    ...messages.map(({ type, at }) => `// message ${type} after ${at} ms`),
    ...(cancelAt === null ? [] : [`// has cleanupMs, and is cancelled after ${cancelAt} ms`]),
    statements(root),
    ...(successor === null ? [] : ['return continueAsNew(result);']),
  ].join('\n');
}

const indented = (text: string): string => text.replaceAll(/^/gm, '  ');
const braces = (text: string): string => (text === '' ? '{}' : `{\n${indented(text)}\n}`);
const block = (node: Node): string => braces(statements(node));
const list = (nodes: readonly Node[], prefix = ''): string =>
  `[\n${indented(nodes.map((each) => `${prefix}${expression(each)},`).join('\n'))}\n]`;

function statements(node: Node): string {
  switch (node.kind) {
    case 'sequence':
      return node.nodes
        .map(statements)
        .filter((text) => text !== '')
        .join('\n');
    case 'if':
      return `if (isEven(state)) ${block(node.even)} else ${block(node.odd)}`;
    case 'change':
      return `if (isChanged) ${block(node.after)} else ${block(node.before)}`;
    case 'deadline':
      return `if (await firstWins(/* ${node.name} */ ${list([node.work, node.limit])})) ${block(node.met)} else ${block(node.missed)}`;
    case 'save':
      return `${node.isAwaited ? 'await' : 'void'} save('${node.name}', ++${node.name});`;
    case 'try': {
      const { body, handler, rethrows, finalizer } = node;
      const catches =
        handler === null
          ? ''
          : ` catch (error) ${braces(statements(handler) + (rethrows ? '\nthrow error;' : ''))}`;
      return `try ${block(body)}${catches}${finalizer === null ? '' : ` finally ${block(finalizer)}`}`;
    }
    default:
      return `await ${expression(node)};`;
  }
}

function expression(node: Node): string {
  switch (node.kind) {
    case 'step':
      return stepOf(node);
    case 'sleep':
      return `sleep('${node.name}', ${node.ms})`;
    case 'timer':
      return `setTimeout(/* ${node.name} */ ${node.ms})`;
    case 'start':
    case 'send':
      return `${node.kind}('${node.name}', state)`;
    case 'call':
      return `call('${node.name}', child({ ms: ${node.ms}, fails: ${node.fails}, levels: ${node.levels} }))`;
    case 'receive':
      return `receive('${node.name}', { type: '${node.type}', timeoutMs: ${String(node.timeoutMs)} })`;
    case 'loop':
      return `tryUpTo(${node.times}, () => ${expression(node.step)})`;
    case 'select':
      return `raceAndWithdraw(/* ${node.name} */ ${list(node.nodes)})`;
    case 'limit':
    case 'pool':
      return `${node.kind}(/* ${node.name} */ ${node.width}, ${list(node.nodes, '() => ')})`;
    case 'all':
    case 'allSettled':
    case 'race':
    case 'any':
      return `Promise.${node.kind}(/* ${node.name} */ ${list(node.nodes)})`;
    default:
      return `(async () => ${block(node)})()`;
  }
}

function stepOf(step: Step): string {
  const { name, ms, failingTries, retries, body } = step;
  const joined = (...parts: (string | false)[]) => parts.filter((part) => part !== false).join(', ');
  const work = joined(
    `ms: ${ms}`,
    failingTries > 0 && `failingTries: ${failingTries}, error: ${errorOf(step).constructor.name}`,
    step.hasOutage === true && 'hasOutage: true',
    step.failsEarly === true && 'failsEarly: true',
    body !== undefined && `first: async () => ${block(body)}`,
  );
  const options = joined(
    retries > 0 && `retries: ${retries}`,
    step.atMostOnce === true && 'atMostOnce: true',
    step.onAbort !== undefined && `signal /* a try ${step.onAbort} */`,
    step.isCleanup && 'cancellable: false',
    step.errorClass === 'listed' && 'errors: [Declined]',
  );
  return `step(${joined(`'${name}'`, `work({ ${work} })`, options !== '' && `{ ${options} }`)})`;
}
