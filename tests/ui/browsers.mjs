// Starts the system's browsers, each of which can reach only loopback.
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { load } from './modules.mjs';

// This list replaces Playwright's own, so it repeats most of that. The last two features would load
// the address bar's popups into each new window, at a second of processor time each.
const DISABLED_FEATURES = [
    'AcceptCHFrame', 'AvoidUnnecessaryBeforeUnloadCheckSync', 'DestroyProfileOnBrowserClose', 'HttpsUpgrades',
    'LensOverlay', 'MediaRouter', 'PaintHolding', 'ThirdPartyStoragePartitioning', 'Translate',
    'WebUIOmniboxPopup', 'WebUIOmniboxAimPopup',
];

// The resolver rule leaves the browser only loopback, which also has all names under .test.
const CHROMIUM_FLAGS = [
    '--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run',
    '--no-proxy-server', '--disable-gpu', `--disable-features=${DISABLED_FEATURES.join(',')}`,
    '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
];

// Playwright adds its own, which turn off updates, Safe Browsing, studies and the upload of telemetry.
const FIREFOX_PREFERENCES = {
    'network.dns.disabled': true,
    'network.trr.mode': 5, // no DNS over HTTPS
    'network.proxy.type': 0,
    'network.captive-portal-service.enabled': false,
    'services.settings.server': 'data:,#remote-settings-dummy/v1', // Firefox's own value for "none"
    'browser.region.network.url': '',
    'browser.topsites.contile.enabled': false,
    'dom.push.connection.enabled': false,
    'extensions.systemAddon.update.enabled': false,
    'security.OCSP.enabled': 0,
};

function launchChromium() {
    return load('playwright-core').chromium.launch({
        executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: CHROMIUM_FLAGS,
    });
}

// Firefox ESR 153 gives the download of a blob no id, so Playwright has no event for it. This function emits one on
// each page, with suggestedFilename() and path(). Firefox fills NAME.part, and renames it over an empty NAME.
function reportDownloads(browser, folder) {
    fs.watch(folder, { persistent: false }, (_, name) => {
        const file = path.join(folder, name);
        if (name.endsWith('.part') || !fs.statSync(file, { throwIfNoEntry: false })?.size) return;
        const kept = path.join(fs.mkdtempSync(`${folder}.`), name); // or the next one of this name would get a number
        fs.renameSync(file, kept);
        for (const page of browser.contexts().flatMap((context) => context.pages())) {
            page.emit('download', { suggestedFilename: () => name, path: async () => kept });
        }
    });
}

// The channel drives an unpatched Firefox over WebDriver BiDi. From version 1.65, Playwright opens no context without
// the command emulation.setMediaFeaturesOverride, which Firefox ESR 153 lacks.
async function launchFirefox() {
    const home = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'consens-ui.'));
    process.on('exit', home.remove);
    const downloadsPath = path.join(home.path, 'downloads');
    fs.mkdirSync(downloadsPath);
    const browser = await load('playwright-core-1.64').firefox.launch({
        channel: 'moz-firefox',
        executablePath: process.env.FIREFOX ?? '/usr/bin/firefox-esr',
        downloadsPath,
        firefoxUserPrefs: FIREFOX_PREFERENCES,
        // With this variable, Firefox aborts rather than connect to another host.
        env: { PATH: process.env.PATH, HOME: home.path, MOZ_DISABLE_NONLOCAL_CONNECTIONS: '1' },
    });
    reportDownloads(browser, downloadsPath);
    return browser;
}

/** Playwright has no postData() in Firefox, so the page repeats the start of each transaction in a header. */
export async function revealTransactions(page) {
    page.on('request', (request) => {
        const copy = request.headers()['x-body'];
        if (copy) request.postData = () => decodeURIComponent(copy);
    });
    await page.addInitScript(() => {
        const send = window.fetch.bind(window);
        window.fetch = (url, options) => {
            if (!`${url}`.includes('/txn') || typeof options?.body !== 'string') return send(url, options);
            const headers = new Headers(options.headers);
            headers.set('X-Body', encodeURIComponent(options.body.slice(0, 500).toWellFormed()));
            return send(url, { ...options, headers });
        };
    });
}

export const LAUNCHERS = { chromium: launchChromium, firefox: launchFirefox };
