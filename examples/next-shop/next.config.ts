import type { NextConfig } from 'next';

// Conclave can be bundled too, but that lengthens each build.
const config: NextConfig = { serverExternalPackages: ['conclave'] };

export default config;
