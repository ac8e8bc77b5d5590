/**
 * An agent's kind, used to group agents in a large fleet: its `kind` label, or else its capabilities. Cached per profile, because
 * it is needed for every agent several times a second.
 */
import { truncated } from '../../../lib/cut-text.ts';
import type { Profile } from '../../../domain/base/events.ts';

export interface Kind {
  readonly name: string;
  /** Such as "edge agents". */
  readonly plural: string;
}

/** Maximum length of a name derived from capabilities. */
const NAME_LENGTH_MAX = 60;

const known = new WeakMap<Profile, Kind>();

export function kindOf(profile: Profile): Kind {
  let kind = known.get(profile);
  if (kind === undefined) {
    kind = namesOf(profile);
    known.set(profile, kind);
  }
  return kind;
}

function namesOf({ labels, capabilities, handles }: Profile): Kind {
  const label = labels['kind'];
  if (label !== undefined && label !== '') return { name: label, plural: `${label} agents` };
  const abilities = capabilities.length > 0 ? capabilities : handles.filter((type) => type !== '*');
  if (abilities.length === 0) return { name: 'agents', plural: 'agents' };
  const name = truncated(abilities.join(', '), NAME_LENGTH_MAX);
  return { name, plural: `agents for ${name}` };
}
