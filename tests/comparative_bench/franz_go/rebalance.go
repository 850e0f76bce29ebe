// The benchmark's load of a large consumer group. Its members speak the raw protocol and fetch nothing, so the brokers
// spend their time on the group alone. The last member leaves and joins in turn.
package main

import (
	"crypto/rand"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	timeoutMillis     = 600000 // the groups of earlier loads must not expire during a measurement
)

var (
	members  = flag.Int("members", 1, "size of the group")
	protocol = flag.String("protocol", "consumer", "consumer or classic")
	group    string
)

// A report tells which partitions a member owns from now on.
type report struct {
	member int
	owned  []int32
}

type member struct {
	connection net.Conn
	number     int
	reports    chan<- report
	leave      <-chan struct{}
}

// ask sends a request of a flexible version.
func (m member) ask(request kmsg.Request) kmsg.Response {
	_, err := m.connection.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("race")).AppendRequest(nil, request, 0))
	must(err)
	var length int32
	must(binary.Read(m.connection, binary.BigEndian, &length))
	frame := make([]byte, length)
	_, err = io.ReadFull(m.connection, frame)
	must(err)
	response := request.ResponseKind()
	must(response.ReadFrom(frame[5:]))
	return response
}

// pause waits for the member's next heartbeat; those of all members are spread evenly. Returns false when the member
// has to leave.
func (m member) pause() bool {
	phase := time.Duration(time.Now().UnixNano()) + heartbeatInterval*time.Duration(m.number)/time.Duration(*members)
	select {
	case <-m.leave:
		return false
	case <-time.After(heartbeatInterval - phase%heartbeatInterval):
		return true
	}
}

func (m member) runConsumer() {
	plain := kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: group, MemberID: rand.Text(), RebalanceTimeoutMillis: -1}
	request := plain
	request.RebalanceTimeoutMillis, request.SubscribedTopicNames = timeoutMillis, []string{*topic}
	request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for request.Topics != nil || m.pause() {
		response := m.ask(&request).(*kmsg.ConsumerGroupHeartbeatResponse)
		must(kerr.ErrorForCode(response.ErrorCode))
		request = plain
		request.MemberEpoch = response.MemberEpoch
		if response.Assignment != nil {
			var owned []int32
			request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			for _, each := range response.Assignment.Topics {
				owned = each.Partitions
				request.Topics = append(request.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic(each))
			}
			m.reports <- report{m.number, owned}
		}
	}
	m.reports <- report{m.number, nil}
	plain.MemberEpoch = -1
	must(kerr.ErrorForCode(m.ask(&plain).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode))
}

// deal is the work of a classic group's leader.
func deal(joined []kmsg.JoinGroupResponseMember) (shares []kmsg.SyncGroupRequestGroupAssignment) {
	for i, each := range joined {
		share := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: *topic}}}
		for partition := i; partition < *partitions; partition += len(joined) {
			share.Topics[0].Partitions = append(share.Topics[0].Partitions, int32(partition))
		}
		shares = append(shares, kmsg.SyncGroupRequestGroupAssignment{MemberID: each.MemberID, MemberAssignment: share.AppendTo(nil)})
	}
	return shares
}

func mustRejoin(code int16) bool {
	if code != kerr.RebalanceInProgress.Code && code != kerr.MemberIDRequired.Code {
		must(kerr.ErrorForCode(code))
	}
	return code != 0
}

// join returns the heartbeat of the member's next generation.
func (m member) join(id string) *kmsg.HeartbeatRequest {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{*topic}}
	for {
		joined := m.ask(&kmsg.JoinGroupRequest{Version: 7, Group: group, MemberID: id, ProtocolType: "consumer",
			SessionTimeoutMillis: timeoutMillis, RebalanceTimeoutMillis: timeoutMillis,
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "roundrobin", Metadata: subscription.AppendTo(nil)}},
		}).(*kmsg.JoinGroupResponse)
		if id = joined.MemberID; mustRejoin(joined.ErrorCode) {
			continue
		}
		synced := m.ask(&kmsg.SyncGroupRequest{Version: 4, Group: group, MemberID: id, Generation: joined.Generation,
			GroupAssignment: deal(joined.Members)}).(*kmsg.SyncGroupResponse)
		if !mustRejoin(synced.ErrorCode) {
			var share kmsg.ConsumerMemberAssignment
			must(share.ReadFrom(synced.MemberAssignment))
			m.reports <- report{m.number, share.Topics[0].Partitions}
			return &kmsg.HeartbeatRequest{Version: 4, Group: group, MemberID: id, Generation: joined.Generation}
		}
	}
}

func (m member) runClassic() {
	heartbeat := m.join("")
	for m.pause() {
		if mustRejoin(m.ask(heartbeat).(*kmsg.HeartbeatResponse).ErrorCode) {
			m.reports <- report{m.number, nil}
			heartbeat = m.join(heartbeat.MemberID)
		}
	}
	m.reports <- report{m.number, nil}
	m.ask(&kmsg.LeaveGroupRequest{Version: 4, Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: heartbeat.MemberID}}})
}

// findCoordinator names a new group, and returns the address of its coordinator. Each load gets broker 1, whose JVM
// the loads before have warmed up.
func findCoordinator() string {
	client := connect()
	defer client.Close()
	for ; ; time.Sleep(10 * time.Millisecond) {
		group = rand.Text()
		shard := client.RequestSharded(background, &kmsg.OffsetFetchRequest{Group: group})[0]
		if shard.Err == nil && shard.Meta.NodeID == 1 && shard.Resp.(*kmsg.OffsetFetchResponse).ErrorCode == 0 {
			return net.JoinHostPort(shard.Meta.Host, fmt.Sprint(shard.Meta.Port))
		}
	}
}

type ledger struct {
	reports chan report
	owned   [][]int32      // by member
	taken   map[int32]bool // by partition
}

// await returns when the first members share all partitions evenly. No partition may ever have two owners.
func (l ledger) await(size int) {
	isUneven := func(owned []int32) bool { return len(owned) < *partitions/size || len(owned) > *partitions/size+1 }
	for report := range l.reports {
		for _, partition := range l.owned[report.member] {
			delete(l.taken, partition)
		}
		for _, partition := range report.owned {
			if l.taken[partition] {
				log.Fatalf("partition %d has two owners", partition)
			}
			l.taken[partition] = true
		}
		l.owned[report.member] = report.owned
		if len(l.taken) == *partitions && len(slices.Concat(l.owned[size:]...)) == 0 &&
			!slices.ContainsFunc(l.owned[:size], isUneven) {
			return
		}
	}
}

func rebalance() result {
	run := map[string]func(member){"consumer": member.runConsumer, "classic": member.runClassic}[*protocol]
	address := findCoordinator()
	ledger := ledger{make(chan report, *members), make([][]int32, *members), map[int32]bool{}}
	start := func(number int) chan struct{} {
		connection, err := net.Dial("tcp", address)
		must(err)
		leave := make(chan struct{})
		go func() {
			defer connection.Close()
			run(member{connection, number, ledger.reports, leave})
		}()
		return leave
	}
	var last chan struct{}
	for number := range *members {
		last = start(number)
		time.Sleep(time.Millisecond) // Kafka's queue of new connections holds 50
	}
	ledger.await(*members)
	fmt.Println("ready")
	begin, count := time.Now(), 0
	for ; time.Since(begin) < time.Duration(*seconds)*time.Second; count += 2 {
		close(last)
		ledger.await(*members - 1)
		last = start(*members - 1)
		ledger.await(*members)
	}
	return result{"count": count, "seconds": time.Since(begin).Seconds()}
}
