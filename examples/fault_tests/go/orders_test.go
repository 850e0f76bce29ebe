// Tests a producer against a broker that fails on command.
//
//	go test
package orders

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const adminPort = "9644/tcp"

// sendOrder is the code under test, and returns the order's offset. With kgo.DisableIdempotentWrite(), a lost
// response would store the order twice.
func sendOrder(ctx context.Context, brokers []string, topic, order string) (int64, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation())
	if err != nil {
		return 0, err
	}
	defer client.Close()
	record, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(order)}).First()
	return record.Offset, err
}

type flotilla struct {
	brokers []string
	faults  string // the address of the rules
}

// startFlotilla gives each test a broker of its own.
func startFlotilla(t *testing.T) flotilla {
	t.Helper()
	container, err := kafka.Run(t.Context(), "flotilla:latest",
		testcontainers.WithEnv(map[string]string{"FLOTILLAD_FAULT_INJECTION": "true"}),
		testcontainers.WithExposedPorts(adminPort))
	testcontainers.CleanupContainer(t, container)
	check(t, err)
	brokers, err := container.Brokers(t.Context())
	check(t, err)
	admin, err := container.PortEndpoint(t.Context(), adminPort, "http")
	check(t, err)
	return flotilla{brokers, admin + "/v1/faults"}
}

func (f flotilla) call(t *testing.T, method, query, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, f.faults+query, strings.NewReader(body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		reason, _ := io.ReadAll(response.Body)
		t.Fatalf("%s: %s", response.Status, reason)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnOrderIsStoredOnceAlthoughItsResponseIsLost(t *testing.T) {
	broker := startFlotilla(t)
	broker.call(t, "POST", "", `{"name": "lost", "api": "Produce", "topic": "orders", "count": 1, "lose_response": true}`)

	_, err := sendOrder(t.Context(), broker.brokers, "orders", "one bicycle")
	check(t, err)

	broker.call(t, "GET", "?name=lost&hits=1", "") // the fault has happened
	offset, err := sendOrder(t.Context(), broker.brokers, "orders", "one bell")
	check(t, err)
	if offset != 1 {
		t.Fatalf("the first order is stored %d times", offset)
	}
}

func TestARefusedOrderIsReported(t *testing.T) {
	broker := startFlotilla(t)
	broker.call(t, "POST", "", `{"api": "Produce", "topic": "orders", "error": "TOPIC_AUTHORIZATION_FAILED"}`)

	_, err := sendOrder(t.Context(), broker.brokers, "orders", "one bicycle")

	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("the error is %v", err)
	}
}
