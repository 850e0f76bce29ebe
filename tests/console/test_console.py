"""The console in a real browser, on real brokers."""
import contextlib
import json
import pathlib
import re
import time
import urllib.parse

import confluent_kafka
import mirrored
import pytest
from cluster import PATIENCE_SECONDS, wait_for
from registry_api import Registry
from secured import ADMIN, ADMIN_PASSWORD, SASL_WITHOUT_TLS, secure
from selenium.webdriver.common.keys import Keys
from admin.test_admin_port import basic
from admin.test_console_routes import BEGIN_MS, guard_admin_ports, produce
from admin.test_console_schemas import ORDER, avro, framed
from admin.test_console_workbench import acl, change, transaction
from transactional import Brokers

HERE = pathlib.Path(__file__).parent
MARKUP = '<img src=x onerror="document.title=1"><b id="made">&amp;/?#%'
ODD_GROUP = "groups?" + urllib.parse.urlencode({"name": MARKUP})
PAGES = {"fleet": "Broker 3", "topics": "Topic\t", "topics?name=odd": "binary", "groups": "Progress",
         "queues": "no worker", ODD_GROUP.replace("groups?name=", "queues?name=queue"): "Unfinished messages\n20",
         ODD_GROUP: "Unread"}
VALUES = "summary code + code"
NAMED = {"button", "link", "image", "searchbox", "combobox", "table", "columnheader", "heading", "DisclosureTriangle",
         "textbox", "spinbutton", "progressbar"}


def consumer(cluster, group, **more):
    return contextlib.closing(confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": group, "enable.auto.commit": False, **more}))


def commit(cluster, group, topic, offset):
    with consumer(cluster, group) as client:
        def is_committed():
            with contextlib.suppress(confluent_kafka.KafkaException):
                return client.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
        wait_for(is_committed, "a coordinator")


@pytest.fixture(scope="module")
def cluster(make_cluster):
    made = make_cluster().start()
    for name, partitions in [("orders", 6), ("odd", 1), ("news", 2), ("w" * 249, 1)]:
        made.create_topic(name, partitions)
    produce(made, "orders", [{"value": f"order {n}", "partition": 0, "timestamp": BEGIN_MS + 1000 * n}
                             for n in range(120)])
    produce(made, "odd", [{"value": "x" * 5000 + "the end"}, {"value": b"\0\xffAB"}, {"key": "gone", "value": None},
                          {"key": MARKUP, "value": json.dumps({"id": 2**63 - 1, MARKUP: [MARKUP]}),
                           "headers": {MARKUP: MARKUP}}])
    commit(made, "billing", "orders", 43)
    commit(made, MARKUP, "odd", 1)
    made.tool("queue", "reset", f"queue{MARKUP}", "-t", "orders", "-p", 0, "--to", 100)
    return made


@pytest.fixture
def broker(cluster):
    return cluster.brokers[1]


def each_page(browser, broker):
    for page, text in PAGES.items():
        browser.open(broker, page, text)
        if page == "topics?name=odd":
            browser.find("summary").click()
            browser.sees("Headers")
        yield page


def test_the_page_is_small_and_loads_nothing_from_elsewhere(browser, broker):
    list(each_page(browser, broker))
    loads = dict(browser.run("return performance.getEntries().filter(each => 'decodedBodySize' in each)"
                             ".map(each => [each.name, each.decodedBodySize])"))
    assert {urllib.parse.urlparse(url).netloc for url in loads} == {broker.admin}
    assert 10_000 < sum(size for url, size in loads.items() if "/v1/" not in url) <= 120_000


def test_the_policy_stops_markup_and_requests_to_other_origins(browser, cluster, broker):
    browser.open(broker, "fleet", "Broker 3")
    assert browser.run("try { document.body.innerHTML = '<b>' } catch (error) { return error.name }") == "TypeError"
    browser.run("return fetch(arguments[0]).catch(() => null)", f"http://{cluster.brokers[2].admin}/healthz")
    assert "connect-src" in str(browser.faults())


def test_topics_show_the_lag_of_their_groups_and_offer_no_change(browser, broker):
    browser.open(broker, "topics", "billing\n77")
    browser.click("read-only")
    browser.sees("set console_open_changes", "dialog")
    browser.click("Close")
    assert browser.texts(".primary") == []
    browser.click("Messages")
    assert browser.texts("tbody a")[0] == "orders"
    browser.open(broker, "topics?name=unknown", "unknown")
    wait_for(lambda: browser.texts(".empty") != ["Loading…"], "the refusal")
    assert browser.texts(".notice") == []


def test_topics_show_their_queues_and_delayed_messages(browser, cluster, broker):
    cluster.create_topic("later", config="delay.target=news")
    cluster.tool("produce", "later", "--after", "1d", stdin="a\nb\n")
    browser.open(broker, "topics", "2 waiting")
    browser.sees(f"queue{MARKUP}\n20")
    browser.open(broker, "topics?name=later", "Waiting messages\n2")
    browser.sees("Due messages go to news.")
    browser.open(broker, "topics?name=orders", f"queue{MARKUP}")
    cluster.tool("topic", "delete", "later")


def test_a_group_shows_its_lag_over_time_and_catches_up(browser, cluster, broker):
    commit(cluster, "late", "orders", 100)
    browser.open(broker, "groups?name=late", "Unread messages\n20")
    assert "now 20" in browser.find(".chart svg").accessible_name
    commit(cluster, "late", "orders", 120)
    browser.sees("caught up")


def test_records_without_a_commit_and_the_hosts_of_members_are_shown(browser, cluster, broker):
    with consumer(cluster, "new") as member:
        member.subscribe(["orders"])
        wait_for(lambda: member.poll(0.1) or member.assignment(), "an assignment")
        for page in ("groups", "topics", "groups?name=new"):
            browser.open(broker, page, "+ 120 uncommitted")
        browser.sees("+ 120 uncommitted", ".figures")
        assert browser.texts("[aria-label=Members] td")[1] == "127.0.0.1"


def test_a_stalled_partition_and_groups_without_a_coordinator_are_told(browser, broker):
    """The page gets the broker's real answers with other figures in them."""
    browser.open(broker, "groups", "billing")
    browser.run("""const real = fetch;
        window.fetch = async (path, options) => {
            const answer = await (await real(path, options)).json();
            const stall = {progress: "stalled", partitions: 12, still_partitions: 1, still_ms: Date.UTC(2020, 5, 15)};
            if (path === "v1/groups") answer.groups = window.isDown ? [] : [{...answer.groups[0], ...stall}];
            if (path === "v1/health" && window.isDown) answer.status = "critical";
            return Response.json(answer);
        }""")
    browser.sees("1 of 12 partitions stands still since 2020-06")
    browser.run("window.isDown = true")
    browser.sees("The groups are not known")


def test_messages_arrive_live_and_wait_while_one_is_open(browser, cluster, broker):
    browser.open(broker, "topics?name=news", "No messages here.")
    produce(cluster, "news", [{"value": "first", "partition": 0}])
    browser.find("summary").click()
    browser.sees("held")
    produce(cluster, "news", [{"value": "second", "partition": 1}])
    browser.sees("2", ".figures :nth-child(2) b")
    assert browser.texts(VALUES) == ["first"]
    browser.find("summary").click()
    wait_for(lambda: browser.texts(VALUES) == ["second", "first"], "both messages")


def test_messages_are_found_by_offset_time_page_and_filter(browser, broker):
    def begins_with(number):
        wait_for(lambda: browser.texts(VALUES)[:1] == [f"order {number}"], f"order {number} at the top")

    browser.open(broker, "topics?name=orders", "order 119")
    wait_for(lambda: re.search(r"\d, \d, \d", browser.texts("[aria-label=Partitions]")[0]), "a list of replicas")
    browser.click("Older")
    begins_with(20)
    browser.click("an offset")
    browser.fill(at=7)
    browser.click("Go")
    begins_with(7)
    browser.click("Newer")
    begins_with(57)
    browser.click("a time")
    browser.fill(at=time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(BEGIN_MS // 1000 + 33)))
    browser.click("Go")
    begins_with(33)
    browser.find("[type=search]").send_keys("DER 61")
    assert browser.texts(VALUES) == ["order 61"]


def test_json_keeps_long_numbers_and_binary_and_long_values_are_shown(browser, broker):
    browser.open(broker, "topics?name=odd", "binary 00 ff 41 42")
    assert browser.texts(VALUES)[1] == "null"
    browser.find("summary").click()
    browser.sees('{\n  "id": 9223372036854775807,\n')
    browser.find("details:last-child summary").click()
    browser.click("Show up to 1 MiB")
    browser.sees("xthe end")


def test_markup_stays_text(browser, cluster, broker):
    with consumer(cluster, MARKUP, **{"client.id": MARKUP}) as member:
        member.subscribe(["odd"])
        wait_for(lambda: member.poll(0.1), "a message")
        for page in each_page(browser, broker):
            browser.sees(MARKUP if page != "fleet" else "Fleet")
            assert browser.texts("#made, main img") == []
        browser.sees(MARKUP, "[aria-label=Members]")
        assert browser.driver.title.startswith(MARKUP)


def test_the_keyboard_reaches_a_message_and_refreshes_keep_the_focus(browser, broker):
    def tab_to(text):
        for _ in range(40):
            browser.press(Keys.TAB)
            if text in "".join(browser.texts("a:focus, summary:focus")):
                assert browser.run("return getComputedStyle(document.activeElement).outlineStyle") == "solid"
                return
        raise AssertionError(f"Tab does not reach {text}")

    browser.open(broker, "fleet", "Broker 3")
    browser.press("2")
    browser.sees("Lag of groups")
    assert browser.driver.switch_to.active_element.text == "Topics"
    browser.press("/", "ord")
    assert len(browser.texts("tbody tr")) == 1
    tab_to("orders")
    browser.run("return new Promise(done => new PerformanceObserver(done).observe({type: 'resource'}))")
    browser.run("dispatchEvent(new Event('redraw'))")
    browser.press(Keys.ENTER)
    browser.sees("order 119")
    tab_to("order 118")
    browser.press(Keys.ENTER)
    browser.sees("order 118", "pre")


def test_a_screen_reader_finds_landmarks_and_a_name_for_everything(browser, broker):
    for page in each_page(browser, broker):
        nodes = browser.roles()
        assert {"banner", "navigation", "main", "heading", "status"} <= {role for role, _ in nodes}, page
        assert [role for role, name in nodes if role in NAMED and not name] == [], page
        assert page != "fleet" or any(role == "image" and name.startswith("Broker 2 leads") for role, name in nodes)


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_all_text_has_enough_contrast_and_the_theme_can_be_switched(browser, broker, scheme):
    def is_light():
        return browser.find("header").value_of_css_property("background-color") == "rgba(255, 255, 255, 1)"

    browser.look(scheme)
    for page in each_page(browser, broker):
        assert browser.run((HERE / "contrast.js").read_text()) == [], page
    browser.click("Theme")
    browser.driver.refresh()
    assert is_light() == (scheme == "dark")
    browser.click("Theme")
    assert is_light() == (scheme == "light")


@pytest.mark.parametrize("width", [360, 1010])
def test_no_page_is_wider_than_the_screen(browser, broker, width):
    browser.look(width=width)
    for page in each_page(browser, broker):
        assert browser.run("return document.documentElement.scrollWidth") <= width, page


def test_ten_thousand_partitions_need_few_elements(browser, broker):
    """The page gets the broker's real answers with more topics in them."""
    browser.open(broker, "fleet", "Broker 3")
    browser.run("""const real = fetch;
        window.fetch = async (path, options) => {
            const answer = await (await real(path, options)).json();
            const news = answer.topics?.find?.(topic => topic.name === "news");
            if (news) answer.topics = Array.from({length: 5000}, (_, i) => ({...news, name: `topic-${i}`}));
            return Response.json(answer);
        }""")
    wait_for(lambda: sum(browser.dots(".leads")) == 10_000, "all dots")
    assert len(browser.texts("main *")) < 300
    browser.click("Topics")
    browser.sees("100 of 5,000")
    browser.press("/", "4999")
    assert browser.texts("tbody a") == ["topic-4999"]


def test_an_administrator_logs_in_creates_sends_and_rewinds(browser, make_cluster):
    cluster = guard_admin_ports(secure(make_cluster(size=1), plain={}))
    browser.open(cluster.brokers[1], "topics", "Password")
    browser.fill(user=ADMIN, secret="guess")
    browser.click("Log in")
    browser.sees("failed", "form [role=alert]")
    browser.fill(secret=ADMIN_PASSWORD)
    browser.click("Log in")
    browser.click("Create topic")
    browser.press("no name", Keys.ENTER)
    browser.sees("name", "dialog [role=alert]")
    browser.fill(name="fresh", partitions=2, hours=5)
    browser.click("Create topic")
    browser.click("fresh")
    browser.sees("kept: 5 h")
    browser.click("Send message")
    browser.fill(key="k", value="Grüße")
    browser.click("Send message")
    browser.sees("Grüße", VALUES)
    commit(cluster, "readers", "fresh", 1)
    browser.click("readers")
    browser.click("Rewind group")
    browser.click("the start")
    with consumer(cluster, "readers") as member:
        member.subscribe(["fresh"])
        wait_for(lambda: member.poll(0.1) or member.assignment(), "a member")
        browser.click("Rewind group")
        browser.sees("The group has members.")
    browser.sees("No members.")
    browser.click("Rewind group")
    browser.sees("Unread messages\n1")
    assert ADMIN not in browser.run("return JSON.stringify([localStorage, sessionStorage, document.cookie, location])")
    browser.click("Log out")
    browser.sees("Password")


@pytest.fixture(scope="module")
def trial(make_cluster, tmp_path_factory):
    return make_cluster(size=1, tls=False, console_open_changes="true", retention_check_ms=100,
                        archive_url=f"file://{tmp_path_factory.mktemp('archive')}").start()


def check_page(browser):
    """The page is readable, fits a phone, has a name for everything, and no markup of users."""
    assert browser.run((HERE / "contrast.js").read_text()) == []
    assert [role for role, name in browser.roles() if role in NAMED and not name] == []
    assert browser.texts("#made, main img") == []
    browser.look(width=360)
    wait_for(lambda: browser.run("""return [...document.querySelectorAll("html, dialog")]
        .every(each => each.scrollWidth <= each.clientWidth)"""), "a narrow page")
    browser.look()


def submit(browser, button, verb, **values):
    """Opens a dialog, fills it in, and waits for its success."""
    browser.click(button)
    browser.fill(**values)
    check_page(browser)
    browser.click(verb)
    browser.sees_no("dialog[open]")


def test_a_queue_shows_its_obstacle_configs_and_dead_letters_and_redrives(browser, make_cluster):
    cluster = make_cluster(size=1, tls=False, console_open_changes="true", share_topic_partitions=1).start()
    cluster.tool("topic", "create", "jobs", "dlq.jobs", "-p", 1, "-c", "errors.deadletterqueue.group.enable=true")
    cluster.tool("queue", "configure", MARKUP, "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.typo")
    cluster.tool("produce", "jobs", stdin=f"{MARKUP}\n{'x' * 500}\n")
    cluster.tool("consume", "jobs", "--share", MARKUP, "-n", 2, "--acknowledge", "reject")
    browser.open(cluster.brokers[1], ODD_GROUP.replace("groups", "queues"), "dead letters wait for their topic")
    check_page(browser)
    browser.click("Configs")
    browser.find('[aria-label="Edit errors.deadletterqueue.topic.name"]').click()
    browser.fill(value="dlq.jobs")
    browser.click("Set config")
    browser.sees_no("dialog[open]")
    browser.click("Overview")
    browser.sees("Dead letters\n2", ".figures")
    browser.find(".tabs a:last-child").click()
    browser.sees(MARKUP, "td code")
    submit(browser, "Redrive", "Redrive", count=1)
    browser.sees("Sent 1 letter back. More are left.")
    submit(browser, "Redrive", "Redrive")
    browser.sees("No dead letters.")
    browser.click("Overview")
    browser.sees("Unfinished messages\n2")


def test_a_queue_shows_its_parked_jobs_and_releases_them(browser, make_cluster):
    cluster = make_cluster(size=1, tls=False, console_open_changes="true", share_topic_partitions=1).start()
    cluster.create_topic("jobs")
    cluster.tool("queue", "configure", "workers", "share.auto.offset.reset=earliest")
    cluster.tool("produce", "jobs", stdin="a\nb\n")
    cluster.tool("consume", "jobs", "--share", "workers", "-n", 2, "--acknowledge", "reject")
    browser.open(cluster.brokers[1], "queues?name=workers", "Parked\n2")
    check_page(browser)
    submit(browser, "Redrive", "Redrive", count=1)
    browser.sees("Released 1 job. More are left.")
    browser.sees("Parked\n1")


def test_a_trial_broker_configures_extends_and_deletes_a_topic(browser, trial):
    browser.open(trial.brokers[1], "topics", "Create topic")
    submit(browser, "Create topic", "Create topic", name="draft", partitions=1)
    browser.click("draft")
    submit(browser, "Add partitions", "Add partitions", partitions=3)
    wait_for(lambda: len(browser.texts("[aria-label=Partitions] tbody tr")) == 3, "three partitions")
    browser.click("Configs")
    browser.sees("604800000 · 7 days")
    check_page(browser)
    browser.find("[aria-label='Edit retention.ms']").click()
    browser.fill(value="soon")
    browser.click("Set config")
    browser.sees("retention.ms", "dialog [role=alert]")
    browser.fill(value="3h")
    browser.click("Set config")
    browser.sees("retention.ms\t10800000 · 3 h\ttopic", "tbody tr:first-child")
    submit(browser, "Reset", "Reset config")
    browser.sees("retention.ms\t604800000")
    browser.click("Overview")
    browser.click("Delete topic")
    browser.press("daft", Keys.ENTER)
    browser.sees("The name differs.")
    browser.fill(name="draft")
    browser.click("Delete topic")
    browser.sees("Topics", "h1")
    wait_for(lambda: "draft" not in browser.texts("main")[0], "a list without the topic")


def test_a_search_covers_the_whole_topic_stops_and_links_to_a_message(browser, trial):
    def search(kind, text):
        browser.click(kind)
        browser.find("[type=search]").clear()
        browser.find("[type=search]").send_keys(text, Keys.ENTER)

    trial.create_topic("wide", 102)
    produce(trial, "wide", [{"key": f"k{n}", "value": f"item {n}", "partition": n % 3 // 2 * 101,
                             "headers": {"trace": f"t{n}"}} for n in range(900)])
    browser.open(trial.brokers[1], "topics?name=wide", "item 897")
    browser.sees("Messages\n900", ".figures")
    search("Text", "item 1")
    browser.sees("Found 111 messages in the whole topic.")
    search("Header", "trace=t7")
    browser.sees("Found 1 message in the whole topic.")
    assert browser.texts(VALUES) == ["item 7"]
    search("Text", "item")
    browser.sees("Found 100 messages in 100 of 900 so far.")
    check_page(browser)
    browser.run("const real = fetch; window.fetch = (path, options) => path.includes('contains') ? "
                "new Promise(() => {}) : real(path, options); window.letGo = () => { window.fetch = real }")
    browser.click("Go on")
    browser.click("Stop")
    browser.run("letGo()")
    browser.click("Go on")
    browser.sees("Found 200 messages in 200 of 900 so far.")
    search("Key", "k8")
    browser.sees("Found 1 message in the whole topic.")
    browser.find("summary").click()
    address = browser.find("details a").get_attribute("href")
    browser.driver.get("about:blank")
    browser.driver.get(address)
    browser.sees("item 8", "details[open] pre")
    assert browser.find("[name=partition]").get_attribute("value") == "101"
    browser.open(trial.brokers[1], "topics?name=wide&partition=1&offset=5", "has no message at offset 5")


def test_transactions_are_marked_and_named_as_the_reason_why_a_group_waits(browser, trial):
    trial.create_topic("ledger")
    producer = transaction(trial, MARKUP, "ledger", "dropped")
    producer.abort_transaction(PATIENCE_SECONDS)
    producer.begin_transaction()
    producer.produce("ledger", "pending", timestamp=BEGIN_MS)
    assert producer.flush(PATIENCE_SECONDS) == 0
    produce(trial, "ledger", [{"value": "plain"}])
    commit(trial, "auditors", "ledger", 0)
    browser.open(trial.brokers[1], "groups", "waits for a transaction")
    browser.click("auditors")
    browser.sees(MARKUP, "[aria-label='Open transactions']")
    check_page(browser)
    browser.click("ledger")
    wait_for(lambda: browser.texts("summary .badge") == ["held back", "open", "aborted"], "three marks")
    browser.sees(MARKUP, "[aria-label='Open transactions']")
    check_page(browser)
    producer.commit_transaction(PATIENCE_SECONDS)
    wait_for(lambda: browser.texts(VALUES) == ["plain", "pending", "aborteddropped"], "settled messages")
    browser.sees_no("[aria-label='Open transactions']")


def test_mirror_lag_tiers_and_the_last_backup_are_shown(browser, trial):
    broker, brokers = trial.brokers[1], Brokers.of(trial)
    mirrored.create(brokers, "copy", {"mirror.source": MARKUP})
    change(broker, "topics", {"name": "years", "partitions": 1, "configs": {
        "remote.storage.enable": "true", "segment.bytes": "4000", "local.retention.ms": "1"}})
    for number in range(3):
        change(broker, "records", {"topic": "years", "value": f"{number}: " + "x" * 3000})
    browser.open(broker, "topics", "mirror silent")
    mirrored.append(brokers, "copy", mirrored.plain(0, "a", "b"), source=MARKUP, source_end_offset=9)
    browser.sees("Mirror lag\n7")
    browser.sees("KiB archived")
    check_page(browser)
    browser.click("copy")
    browser.sees(f"A mirror of {MARKUP}, 7 messages behind")
    change(broker, "configs", {"topic": "copy", "configs": {"retention.ms": "1"}})
    browser.sees("held by mirror from offset 0")
    assert browser.texts(".primary") == []
    change(broker, "configs", {"topic": "copy", "configs": {"mirror.error": MARKUP}})
    browser.sees(f"Stopped: {MARKUP}")
    check_page(browser)
    wait_for(lambda: broker.status("/v1/topics?name=years")["topic"]["local_bytes"] < 6000, "a record in the archive alone")
    browser.open(broker, "topics?name=years", "In the archive")
    browser.sees("0: xxx", VALUES)
    check_page(browser)
    wait_for(lambda: trial.tool("backup", "create", check=False).returncode == 0, "a backup")
    browser.open(broker, "fleet", "last backup")


@pytest.fixture(scope="module")
def guarded(make_cluster):
    broker = secure(make_cluster(size=1, registry=True, authorization="true")).brokers[1]
    own = {"name": "schemas", "for": "registry", "address": broker.registry, **SASL_WITHOUT_TLS}
    broker.extra["listeners"] = json.dumps([*json.loads(broker.extra["listeners"]), own])
    return guard_admin_ports(broker.cluster).brokers[1]


def log_in(browser, broker, page, user=ADMIN, password=ADMIN_PASSWORD):
    browser.open(broker, page, "Password or token")
    browser.fill(user=user, secret=password)
    browser.click("Log in")


def test_users_acls_and_quotas_are_made_and_removed(browser, trial, guarded):
    browser.open(trial.brokers[1], "access?tab=acls", "ACLs are off")
    browser.click("Users")
    submit(browser, "Create user", "Create user", name=MARKUP, password="first")
    browser.sees(f"{MARKUP}\tSCRAM-SHA-256, SCRAM-SHA-512")
    submit(browser, "Password", "Set password", password="second")
    check_page(browser)
    submit(browser, "Delete", "Delete user")
    browser.sees("No users.")
    log_in(browser, guarded, "access?tab=acls")
    submit(browser, "Create ACL", "Create ACL", user="bob", pattern="Prefixed", name=MARKUP)
    browser.sees(f"User:bob\tAllow Read\tTopic with prefix {MARKUP}")
    check_page(browser)
    browser.find("[aria-label^='Delete Allow User:bob']").click()
    browser.click("Delete ACL")
    wait_for(lambda: "User:bob" not in browser.texts("main")[0], "a list without the ACL")
    browser.click("Create ACL")
    browser.click("Cluster")
    browser.fill(user="bob")
    browser.click("Create ACL")
    browser.sees("Allow Describe\tthe cluster")
    browser.click("Quotas")
    submit(browser, "Set quota", "Set quota", user="*", producer_byte_rate=2048, **{"client-id": MARKUP})
    browser.sees(f"User (default), Client id {MARKUP}\tproduces 2 KiB/s")
    check_page(browser)
    submit(browser, "Edit", "Set quota", producer_byte_rate="")
    browser.sees("No quotas.")


def test_a_user_with_rights_on_some_topics_logs_in_and_sees_these(browser, guarded):
    broker = guarded
    for name in ("hers", "theirs"):
        change(broker, "topics", {"name": name}, basic())
        Registry(broker, (ADMIN, ADMIN_PASSWORD)).register(f"{name}-value", ORDER)
    change(broker, "records", {"topic": "hers", "value": "for Ann"}, basic())
    change(broker, "users", {"name": "ann", "password": "secret"}, basic())
    change(broker, "acls", acl("ann", "Read", "hers"), basic())
    log_in(browser, broker, "fleet", "ann", "secret")
    browser.sees("hers", "tbody")
    assert (browser.texts("tbody a"), browser.texts("header nav a")) == (["hers"], ["Topics", "Groups", "Queues", "Schemas"])
    browser.click("hers")
    browser.sees("for Ann", VALUES)
    browser.click("Configs")
    browser.sees("right", ".empty")
    for page in ("Groups", "Queues"):
        browser.click(page)
        browser.sees(f"No {page.lower()}.")
    browser.click("Schemas")
    browser.sees("values of hers")
    assert browser.texts("tbody a") == ["hers-value", "hers"]
    browser.click("hers-value")
    browser.sees('"name": "Order"', "pre")
    browser.click("read-only")
    browser.sees("Alter on the cluster", "dialog")


@pytest.fixture(scope="module")
def with_registry(make_cluster):
    return make_cluster(size=1, tls=False, registry=True, console_open_changes=True).start()


def test_messages_are_decoded_searched_and_linked_to_their_schema(browser, with_registry):
    broker = with_registry.brokers[1]
    order = Registry(broker).register("sales-value", ORDER)
    with_registry.create_topic("sales", 1)
    produce(with_registry, "sales", [{"value": framed(9999, b"")}, {"value": framed(order, avro(7, "rope"))},
                                     {"value": framed(order, avro(48213, MARKUP))}])
    browser.open(broker, "topics?name=sales", '{"number":7,"item":"rope"}')
    browser.find("details:last-child summary").click()
    browser.sees("schema 9999 Not decoded: ")
    check_page(browser)
    browser.find("[type=search]").send_keys("48213", Keys.ENTER)
    browser.sees("Found 1 message in the whole topic")
    browser.find("summary").click()
    browser.sees('"number": 48213,\n  "item": "<img', "pre")
    check_page(browser)
    browser.click("Show raw")
    browser.sees(f"00 00 00 00 {order:02x} ", "pre")
    browser.click(f"schema {order}")
    browser.sees("sales-value\t1")
    check_page(browser)
    browser.click("sales-value")
    browser.sees('"name": "Order"', "pre")


def test_a_message_is_sent_with_the_schema_of_its_topic(browser, with_registry):
    broker = with_registry.brokers[1]
    day = Registry(broker).register("days-value", '{"type": "int", "logicalType": "date"}')
    with_registry.create_topic("days", 1)
    browser.open(broker, "topics?name=days", "No messages here.")
    browser.click("Send message")
    browser.fill(key="plain", value="365")
    browser.click("Send message")
    browser.sees(f"with schema {day}", "#done")
    browser.sees('"1971-01-01"', VALUES)


def test_subjects_show_versions_differences_level_and_references(browser, with_registry):
    broker = with_registry.brokers[1]
    registry = Registry(broker)
    with_registry.create_topic("parcels", 1)
    fields = [{"name": f"field{n}", "type": "int", "default": n} for n in range(9)]
    parcel = {"type": "record", "name": "Parcel", "fields": fields}
    registry.register(MARKUP, json.dumps({"type": "fixed", "name": "Code", "size": 2, "doc": MARKUP}))
    registry.register("parcels-archive-value", '"string"')
    registry.register("parcels-value", json.dumps(parcel))
    registry.register("parcels-value", json.dumps(parcel | {"doc": MARKUP}))
    fields.append({"name": "code", "type": "Code", "default": "ab"})
    registry.register("parcels-value", json.dumps(parcel), references=[{"name": "Code", "subject": MARKUP, "version": 1}])
    browser.open(broker, "topics", "parcels")
    browser.press("6")
    browser.sees("parcels-value\tvalues of parcels")
    check_page(browser)
    browser.press("/", "ARCHIVE")
    assert browser.texts("tbody a") == ["parcels-archive-value"]
    browser.open(broker, "topics?name=parcels", "Overview")
    browser.click("Schemas")
    browser.sees("parcels-value")
    assert browser.texts("tbody a") == ["parcels-value", "parcels"]
    browser.click("parcels-value")
    browser.sees("Changes from version 2 to 3")
    assert [text.strip() for text in browser.texts("del")] == [f'-   "doc": {json.dumps(MARKUP)},']
    assert ["code" in text for text in browser.texts("ins")] == [True]
    assert "unchanged lines" in browser.texts("pre")[0]
    assert browser.texts(".figures b") == ["Avro", "3", "BACKWARD"]
    for scheme in ("dark", "light"):
        browser.look(scheme)
        check_page(browser)
    browser.find("[name=other]").send_keys("1")
    browser.sees("Changes from version 1 to 3")
    assert browser.texts("del") == []
    browser.find("[name=version]").send_keys("1")
    browser.sees_no("ins")
    browser.find("[name=version]").send_keys(Keys.HOME)
    browser.sees("Changes from version 2 to 3")
    browser.find("[aria-label=References] a").click()
    browser.sees("Referenced by")
    assert browser.texts("h1") == [MARKUP]
    check_page(browser)
    browser.open(broker, "schemas?name=unknown", "unknown")
    wait_for(lambda: browser.texts(".empty") != ["Loading…"], "the refusal")


def test_without_a_registry_the_pages_say_how_to_turn_it_on(browser, broker):
    for page in ("schemas", "schemas?name=orders-value", "topics?name=orders&tab=schemas"):
        browser.driver.get("about:blank")
        browser.open(broker, page, "To turn it on, set registry_listener")


def test_a_broker_with_fault_injection_says_so(browser, make_cluster):
    testing = make_cluster(size=1, tls=False, fault_injection="true").start()
    browser.open(testing.brokers[1], "fleet", "Fault injection is on")
    assert browser.run((HERE / "contrast.js").read_text()) == []


def test_a_group_that_reads_nothing_is_marked(browser, broker):
    browser.open(broker, "groups?name=billing", "Unread")
    wait_for(lambda: "stopped since" in browser.texts(".title")[0], "a minute without progress", 60 + PATIENCE_SECONDS)


def test_dots_change_hands_when_a_broker_is_killed(browser, cluster, broker):
    browser.open(broker, "fleet", "3 of 3 brokers live")
    total = broker.status("/v1/cluster")["partitions"]
    wait_for(lambda: sum(browser.dots(".leads")) == total and browser.dots(".leads")[2] > 0, "leaders on broker 3")
    cluster.brokers[3].kill()
    wait_for(lambda: sum(browser.dots(".changed")) > 0, "marked dots")
    wait_for(lambda: sum(browser.dots(".leads")[:2]) == total, "new leaders")
    browser.sees("down", "[data-down]")
    assert browser.dots(".colour2") == [0, 0, 0]
    assert browser.run((HERE / "contrast.js").read_text()) == []
    cluster.brokers[3].start()
    wait_for(lambda: browser.dots(".behind") == [0, 0, 0], "replicas in sync")


def test_the_page_outlives_its_own_broker(browser, cluster, broker):
    browser.open(broker, "fleet", "3 of 3 brokers live")
    broker.kill()
    browser.sees("This is what broker 1 knew at", "[role=alert]")
    browser.sees("No contact", "[role=status]")
    assert sum(browser.dots(".leads")) > 0
    assert browser.find(".notice a").get_attribute("href") == f"http://{cluster.brokers[2].admin}/#fleet"
    broker.start()
    wait_for(lambda: browser.texts(".notice") == [], "the broker's return")


def test_the_fleet_shows_racks_and_a_move_while_it_runs(browser, make_cluster):
    cluster = make_cluster(tls=False, catch_up_bytes_per_second=1000)  # so that the move lasts
    for broker, rack in zip(cluster.brokers.values(), ["west", "east", "north"], strict=True):
        broker.extra["rack"] = rack
    cluster.start().create_topic("moved", 1, 1)
    produce(cluster, "moved", [{"value": "x" * 530_000}] * 10)
    source = cluster.leader_of("moved").number
    browser.open(cluster.brokers[1], "fleet", "Broker 3")
    assert re.findall(r"Broker (\d).*?rack (\w+)", "".join(browser.texts("li.broker")), re.DOTALL) == [
        ("2", "east"), ("3", "north"), ("1", "west")]

    moves, target = "[aria-label='Running moves']", source % 3 + 1
    assert not browser.texts(moves)
    cluster.tool("topic", "reassign", "moved", "--replicas", target)
    browser.sees(f"moved-0 from broker {source} to broker {target} ", moves)
    browser.sees(" of 5.", moves)
    cluster.tool("topic", "reassign", "moved", "--cancel")
    browser.sees_no(moves)
