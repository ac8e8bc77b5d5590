/**
 * The types that agents have announced. Each distinct announcement is stored once, and a member's profile refers to it by its digest. An
 * announcement lasts while a present member has it, and the current one of a type lasts until the type is removed.
 */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { AnnouncedType } from './announced-type.ts';

/** The JSON of one announcement's schemas, and that of all together. */
export const TYPE_SCHEMA_BYTES_MAX = 32_768;
export const SCHEMA_BYTES_MAX = 4_194_304;
/** Larger fixed defaults count as computed, since each task that gets them must fit into its entry. */
export const DEFAULTS_BYTES_MAX = 8_192;
/** Beyond this many, the oldest types that have neither tasks nor agents are forgotten. Changing it needs a new ledger format. */
export const TYPES_KEPT = 1_000;

export interface Announcement {
  /** Chosen by the agent. It differs between different announcements of a type. */
  readonly digest: string;
  readonly definition: Omit<AnnouncedType, 'schemas'>;
  /** JSON of `TypeSchemas`. Only reads parse it. */
  readonly schemas?: string;
}

export interface HeldAnnouncement extends Announcement {
  /** The present members that have it, and those of them that are not retired. */
  readonly holders: number;
  readonly inService: number;
}

export interface KnownType {
  readonly type: string;
  /** Never empty. The last is current: it has the highest version in service, or else was the last to have it. */
  readonly announcements: readonly HeldAnnouncement[];
}

/** `id` is the task type. */
export interface TypeEvents {
  /** The event of the member that has it follows. */
  'type.announced': { readonly id: string } & Announcement;
  'type.removed': { readonly id: string; readonly by?: string; readonly reason?: string };
}

export interface TypesState {
  /** In the order in which they became known. */
  readonly types: Map<string, KnownType>;
}

const announcementRow = rowOf<HeldAnnouncement>('an announcement', {
  digest: column.text(),
  definition: column.opaque(),
  schemas: column.optionalText,
  holders: column.count,
  inService: column.count,
});

export const typesModel = defineModel<TypeEvents, TypesState>()({
  events: {
    'type.announced': {
      about: 'type',
      kind: null,
      describe: ({ id, definition: { kind, version } }) => ({
        tone: 'plain',
        text: `type ${id} was announced`,
        detail: `${kind}, version ${version}`,
      }),
    },
    'type.removed': {
      about: 'type',
      kind: null,
      describe: ({ id, reason }) => ({
        tone: 'plain',
        text: `type ${id} was removed`,
        detail: reason ?? null,
      }),
    },
  },
  state: {
    types: recordMap({
      keyOf: ({ type }) => type,
      row: rowOf<KnownType>('a type', { type: column.text(), announcements: column.rows(announcementRow) }),
      copy: 'shared',
    }),
  },
});
