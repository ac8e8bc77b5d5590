/** Lets this process and its threads import TypeScript, which Node does by itself from 22.18 on. */
import { register } from 'node:module';

if (!process.features.typescript) register('./strip-types.mjs', import.meta.url);
