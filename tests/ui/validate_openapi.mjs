// Checks the description of the HTTP API with Swagger Parser, which reads no other file and no URL here.
import path from 'node:path';
import { load, root } from './modules.mjs';

const file = 'src/front/rest/openapi.json';
try {
    await load('@apidevtools/swagger-parser').validate(path.join(root, file), { resolve: { external: false } });
} catch (error) {
    console.error(`${file}: ${error.message}`);
    process.exitCode = 1;
}
