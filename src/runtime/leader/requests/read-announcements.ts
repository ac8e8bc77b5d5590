/** Finds the announcements that a join names in its header: in the state, or else in its body. */
import { invalid } from '../../../domain/base/errors.ts';
import type { TypeDigest } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { typeFields, type AnnouncedType } from '../../../domain/types/announced-type.ts';
import { findAnnouncement } from '../../../domain/types/known-types.ts';
import { DEFAULTS_BYTES_MAX, type Announcement } from '../../../domain/types/types-model.ts';
import { DefaultsSchema } from '../../../wire/messages/announced-types.ts';
import { TYPES_HEADER } from '../../../wire/messages/headers.ts';
import { validatorFor, type Admitted } from '../../../wire/validation/validator.ts';
import { readDefaults } from './submission.ts';

const DIGEST_PATTERN = /^[\w-]{8,43}$/;
const defaultsValidator = validatorFor(DefaultsSchema);
const wrongHeader = invalid([
  {
    field: TYPES_HEADER,
    message: 'must have a digest of 8 to 43 letters, digits, - or _ for types in `handles`',
  },
]);

interface Join {
  readonly header: string;
  readonly handles: readonly string[];
  readonly sent: readonly AnnouncedType[];
}

interface ReadAnnouncements {
  readonly digests: readonly TypeDigest[];
  readonly announcements: readonly Announcement[];
  /** The types whose announcements the agent must send. */
  readonly wanted: readonly string[];
}

export function readAnnouncements(
  state: FleetState,
  { header, handles, sent }: Join,
): Admitted<ReadAnnouncements> {
  const digests = [...new Map(new URLSearchParams(header))]
    .map(([type, digest]) => ({ type, digest }))
    .sort((a, b) => (a.type < b.type ? -1 : 1));
  if (!digests.every(({ type, digest }) => handles.includes(type) && DIGEST_PATTERN.test(digest)))
    return { kind: 'bad', problem: wrongHeader };
  const announcements: Announcement[] = [];
  const wanted: string[] = [];
  for (const each of digests) {
    const given = sent.find(({ type }) => type === each.type);
    const found = findAnnouncement(state, each) ?? (given && announcementOf(each.digest, given));
    if (found === undefined) wanted.push(each.type);
    else announcements.push(found);
  }
  return { kind: 'ok', value: { digests, announcements, wanted } };
}

function announcementOf(digest: string, { schemas, defaults, ...others }: AnnouncedType): Announcement {
  const known = Object.entries(others).filter(([name]) => Object.hasOwn(typeFields, name));
  const stored = defaults === undefined || defaults === 'computed' ? defaults : storedDefaults(defaults);
  const definition = {
    ...(Object.fromEntries(known) as typeof others),
    ...(stored !== undefined && { defaults: stored }),
  };
  return { digest, definition, ...(schemas !== undefined && { schemas: JSON.stringify(schemas) }) };
}

/** Defaults that the leader cannot apply are left to the agents, so that each task fails with the reason, and the agent can still join. */
function storedDefaults(defaults: object): AnnouncedType['defaults'] {
  const checked = defaultsValidator.check(defaults);
  const read = checked.kind === 'ok' ? readDefaults(checked.value) : checked;
  if (read.kind === 'bad' || valueBytes(read.value) > DEFAULTS_BYTES_MAX) return 'computed';
  return Object.keys(read.value).length === 0 ? undefined : read.value;
}
