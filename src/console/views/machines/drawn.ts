/**
 * Where the states and arrows of each statechart lie. Worked out from the charts that run when the page is built, by
 * `infra/console/chart-layout.ts`, and put here by `vite.config.ts`.
 */
import type { Machine } from '../../api/shapes.ts';

export const kinds = ['agent', 'election', 'coordinator', 'member', 'task', 'proposal'] as const;
export type MachineKind = Machine['kind'];

export interface DrawnState {
  /** Its keys from the root, joined by dots. */
  readonly id: string;
  readonly key: string;
  /** `start`: a dot, before anything has happened; `nest`: others lie in it. */
  readonly kind: 'start' | 'nest' | 'box';
  readonly description: string | null;
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface DrawnEdge {
  readonly from: string;
  readonly to: string;
  /** The events that lead along it, as the chart names them. */
  readonly on: readonly string[];
  readonly label: string;
  /** Middle of the label. */
  readonly labelX: number;
  readonly labelY: number;
  readonly path: string;
}

export interface DrawnChart {
  readonly width: number;
  readonly height: number;
  /** Outer states before inner ones. */
  readonly states: readonly DrawnState[];
  readonly edges: readonly DrawnEdge[];
}

declare const DRAWN_CHARTS: Readonly<Record<MachineKind, DrawnChart>>;
export const drawn = DRAWN_CHARTS;
