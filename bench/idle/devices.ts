/** The actors of the benchmark of idle tasks. Each has a state of about 200 bytes, and every other one has a daily reminder. */
import { defineActor, type Fleet } from 'conclave';
import { hash } from 'node:crypto';
import { moduleOf } from '../library.ts';

export const DAY_MS = 86_400_000;
export const MODELS = ['A', 'B', 'C', 'X'];
/** Devices whose numbers differ by this are alike, apart from their serials. */
export const VARIANTS = 2 * MODELS.length;

interface Setup {
  readonly model: string;
  readonly serial: string;
  readonly isDaily: boolean;
}

function deviceType(name: string, isIndexed: boolean) {
  return defineActor(name, {
    state: () => ({
      model: '',
      serial: '',
      reports: 0,
      site: 'north hall, rack 12',
      unit: 'celsius',
      limits: [-20, 60],
      isOnline: true,
    }),
    ...(isIndexed && { index: { model: ({ model }: { model: string }) => model } }),
    methods: {
      install: ({ state, reminders }, { model, serial, isDaily }: Setup) => {
        Object.assign(state, { model, serial });
        if (isDaily) reminders.set('report', { delayMs: DAY_MS, everyMs: DAY_MS });
      },
      identify: ({ state }) => state.serial,
      report: ({ state }) => (state.reports += 1),
    },
  });
}

export const device = deviceType('device', true);
export const plainDevice = deviceType('plain-device', false);
export const handlers = [device.handle(), plainDevice.handle()];

/** The actor of the upgrade, as the release with this `library` defines it. */
export function counterOf(library?: string) {
  return moduleOf('conclave', library).defineActor('counter', {
    state: () => ({ count: 0, site: 'north hall, rack 12' }),
    methods: { add: ({ state }) => (state.count += 1) },
  });
}

export function nameOf(number: number): string {
  return `dev-${String(number).padStart(8, '0')}`;
}

export function numberOf(name: string): number {
  return Number(name.slice('dev-'.length));
}

export function serialOf(number: number): string {
  return hash('sha256', String(number));
}

export function install(fleet: Fleet, type: typeof device, number: number): Promise<unknown> {
  const model = MODELS[Math.floor(number / 2) % MODELS.length] as string;
  return fleet
    .actor(type, nameOf(number))
    .send('install', { model, serial: serialOf(number), isDaily: number % 2 === 1 });
}
