/**
 * Runs before every test file. A process remembers the latest machine of each type, and its agents announce that machine's version also
 * for a plain handler of the type. Files share processes, so a seeded simulation would otherwise depend on which files had run before.
 */
import { processWide } from '../../src/lib/process-wide.ts';

processWide('machineVersions', () => new Map()).clear();
processWide('instanceChecks', () => new Map()).clear();
processWide('actorTypes', () => new Set()).clear();
