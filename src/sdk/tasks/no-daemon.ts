/** Only a plain task can be a daemon. A client refuses the others if it knows their type, and otherwise their agent does. */
import { isDaemon, plainTaskText } from '../../domain/base/daemon.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';

/** Returns the options, or throws `INVALID`. In both functions, `what` completes "it cannot …". */
export function checkNoDaemon<Options extends object>(options: Options, what: string): Options {
  if (isDaemon({ options })) throw invalidField('daemon', `must not be given: ${plainTaskText(what)}`);
  return options;
}

export function refusalOfDaemon(what: string): DoNotRetry {
  return Object.assign(new DoNotRetry(plainTaskText(what)), { code: 'INVALID' });
}
