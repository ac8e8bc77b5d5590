/** The models of all features, and the event types, state fields, snapshot fields and copies that follow from them. */
import { divergenceModel } from '../divergence/divergence-model.ts';
import { failureHooksModel } from '../failure-hooks/failure-hooks-model.ts';
import { callsModel } from '../calls/calls-model.ts';
import { limitsModel } from '../limits/limits-model.ts';
import type { Fields } from '../base/fields.ts';
import { FORMAT_FLOOR, type NamedFormat } from '../base/format-table.ts';
import { pausesModel } from '../pauses/pauses-model.ts';
import { statechartsModel } from '../statecharts/statecharts-model.ts';
import { votersModel } from '../votes/voters-model.ts';
import { votesModel } from '../votes/votes-model.ts';
import type { EventRow } from '../base/feature-model.ts';
import type { StatePart } from '../base/state-parts.ts';
import { schedulesModel } from '../schedules/schedules-model.ts';
import { workflowsModel } from '../workflows/workflows-model.ts';
import { incidentsModel } from '../incidents/incidents-model.ts';
import { lifetimeModel } from '../workflows/lifetime-model.ts';
import { bulkSendsModel } from '../messages/bulk-sends-model.ts';
import { messagesModel } from '../messages/messages-model.ts';
import { valuesModel } from '../values/values-model.ts';
import { erasureModel } from '../retention/erasure-model.ts';
import { archiveModel } from '../archive/archive-model.ts';
import { reachModel } from '../retention/reach-model.ts';
import { censusModel } from '../census/census-model.ts';
import { coldModel } from '../cold/cold-model.ts';
import { stopsModel } from '../workflows/stops-model.ts';
import { overtakesModel } from '../workflows/overtakes-model.ts';
import { tagsModel } from '../tags/tags-model.ts';
import { answersModel } from '../answers/answers-model.ts';
import { failedActorsModel } from '../retention/failed-actors-model.ts';
import { sparedRunsModel } from '../retention/spared-runs-model.ts';
import { restoresModel } from '../restores/restores-model.ts';
import { sourcesModel } from '../sources/sources-model.ts';
import { roomsModel } from '../rooms/rooms-model.ts';
import { recipientsModel } from '../keys/recipients-model.ts';
import { keysModel } from '../keys/keys-model.ts';
import { holdModel } from '../restores/hold-model.ts';
import { typesModel } from '../types/types-model.ts';
import { encryptionModel } from '../encryption/encryption-model.ts';
import { hangsModel } from '../hangs/hangs-model.ts';
import { settingsModel } from '../settings/settings-model.ts';
import { coldRowsModel } from '../archive/cold-rows-model.ts';

/** Add a feature here. The compiler then asks for its behaviour in `features.ts`. */
const models = {
  votes: votesModel,
  voters: votersModel,
  pauses: pausesModel,
  limits: limitsModel,
  statecharts: statechartsModel,
  schedules: schedulesModel,
  durable: workflowsModel,
  incidents: incidentsModel,
  lifetime: lifetimeModel,
  messages: messagesModel,
  values: valuesModel,
  erasure: erasureModel,
  reach: reachModel,
  cold: coldModel,
  archive: archiveModel,
  coldRows: coldRowsModel,
  census: censusModel,
  stops: stopsModel,
  tags: tagsModel,
  answers: answersModel,
  failedActors: failedActorsModel,
  calls: callsModel,
  keys: keysModel,
  keyRecipients: recipientsModel,
  restores: restoresModel,
  hold: holdModel,
  rooms: roomsModel,
  sources: sourcesModel,
  divergence: divergenceModel,
  failureHooks: failureHooksModel,
  types: typesModel,
  settings: settingsModel,
  bulkSends: bulkSendsModel,
  hangs: hangsModel,
  encryption: encryptionModel,
  overtakes: overtakesModel,
  sparedRuns: sparedRunsModel,
};

export type FeatureName = keyof typeof models;
type Model = (typeof models)[FeatureName];
type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never;

export type EventTypeOf<Name extends FeatureName> = keyof (typeof models)[Name]['events'];
export type FeatureEventFields = Intersection<NonNullable<Model['types']>['events']>;
export type FeatureState = Intersection<NonNullable<Model['types']>['state']>;

/** The features' rows of `eventTable`. */
export const featureEventRows = Object.fromEntries(
  Object.values(models).flatMap(({ events, format }) =>
    Object.entries<EventRow>(events).map(([type, row]) => [type, { format, ...row }]),
  ),
) as unknown as Intersection<Model['events']>;

interface Part extends StatePart<unknown> {
  readonly name: keyof FeatureState;
  readonly format: NamedFormat | undefined;
}

const parts = Object.values(models).flatMap(({ state, format }) =>
  Object.entries(state).map(([name, part]) => ({ ...part, name, format }) as Part),
);

function stateFrom(valueOf: (part: Part) => unknown): FeatureState {
  return Object.fromEntries(parts.map((part) => [part.name, valueOf(part)])) as unknown as FeatureState;
}

export function initialFeatureState(): FeatureState {
  return stateFrom((part) => part.initial());
}

export function copyFeatureState(state: FeatureState): FeatureState {
  return stateFrom((part) => part.copy(state[part.name]));
}

/** The features' fields of a snapshot in this format. */
export function saveFeatureState(state: FeatureState, format: number): Record<keyof FeatureState, unknown> {
  const saved = parts
    .filter((part) => (part.format ?? FORMAT_FLOOR) <= format)
    .map((part) => [part.name, part.write(state[part.name])]);
  return Object.fromEntries(saved) as Record<keyof FeatureState, unknown>;
}

export function restoreFeatureState(
  field: (name: keyof FeatureState) => Fields,
  format: number,
): FeatureState {
  // A snapshot lacks the features that came after its format.
  const isAbsent = ({ name, format: first }: Part): boolean =>
    format < (first ?? FORMAT_FLOOR) && field(name).any() === undefined;
  return stateFrom((part) => (isAbsent(part) ? part.initial() : part.read(field(part.name))));
}
