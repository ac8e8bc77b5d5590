/** What `fleet.check` requires of each actor: that the code can load its state, and has the methods of its calls and reminders. */
import { invalidField } from '../domain/base/errors.ts';
import { checkNotNewer, type InstanceLoader } from '../sdk/fleet/check-instances.ts';
import { stateIn, type ActorCode, type StoredActorState } from './code.ts';
import { loaded, MIGRATE_ADVICE, unexplainedIn } from './load.ts';

export function actorLoader(code: ActorCode): InstanceLoader<StoredActorState> {
  return async (id, stored, { name, messageTypes }) => {
    if (stored !== undefined) checkNotNewer(stored, code.version);
    const { state, initial } = await loaded(code, name ?? id, stored);
    // An agent reads the state before each call.
    stateIn(code, state);
    const [field] = unexplainedIn(initial, state);
    if (field !== undefined)
      throw invalidField(`state.${field}`, `is not in the stored state; ${MIGRATE_ADVICE}`);
    const missing = messageTypes.find((type) => !code.methods.has(type));
    if (missing !== undefined)
      throw invalidField(`methods.${missing}`, 'is missing, and a waiting call or a reminder needs it');
  };
}
