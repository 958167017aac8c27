import * as fc from 'fast-check';

/** Every run checks the same inputs, unless `TALLSHIP_FUZZ_SEED` selects others. */
fc.configureGlobal({ seed: Number(process.env['TALLSHIP_FUZZ_SEED'] ?? 1) });

export { fc };
