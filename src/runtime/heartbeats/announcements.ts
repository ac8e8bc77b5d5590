/** Reads what members announce in their heartbeats about the work that they can take. */
import type { HoldingOf } from '../../domain/capacity/holding.ts';
import type { FeaturesOf } from '../../domain/formats/agent-features.ts';
import type { MaxPayloadOf } from '../../domain/placement/eligibility/message-size.ts';
import type { VersionsOf } from '../../domain/versions/versions.ts';
import { announcedMaxPayload } from './max-payload.ts';
import type { Roster } from './roster.ts';

type Heartbeats = Pick<Roster, 'get'>;

export function announcedFeatures(roster: Heartbeats): FeaturesOf {
  return ({ id, incarnation }) => {
    const heartbeat = roster.get(id);
    return heartbeat?.incarnation === incarnation ? (heartbeat.features ?? []) : null;
  };
}

export function announcedVersions(roster: Heartbeats): VersionsOf {
  return ({ id, incarnation }) => {
    const heartbeat = roster.get(id);
    return heartbeat?.incarnation === incarnation ? (heartbeat.versions ?? 'none') : null;
  };
}

export function announcedHolding(roster: Heartbeats): HoldingOf {
  return ({ id, incarnation }) => {
    const heartbeat = roster.get(id);
    return heartbeat?.incarnation === incarnation ? heartbeat.holding : undefined;
  };
}

export function announcementsIn(roster: Heartbeats): {
  readonly maxPayloadOf: MaxPayloadOf;
  readonly featuresOf: FeaturesOf;
  readonly versionsOf: VersionsOf;
  readonly holdingOf: HoldingOf;
} {
  return {
    maxPayloadOf: announcedMaxPayload(roster),
    featuresOf: announcedFeatures(roster),
    versionsOf: announcedVersions(roster),
    holdingOf: announcedHolding(roster),
  };
}
